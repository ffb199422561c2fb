package phones

import (
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/services/telephony"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// transports are in the order of lkpb.SIPTransport.
var transports = [...]string{"", "udp", "tcp", "tls"}

func transportOf(t lkpb.SIPTransport) string {
	if t < 0 || int(t) >= len(transports) {
		return t.String()
	}
	return transports[t]
}

// headerOptions are in the order of lkpb.SIPHeaderOptions.
var headerOptions = [...]string{"", telephony.XHeaders, telephony.AllHeaders}

func headerOptionOf(o lkpb.SIPHeaderOptions) string {
	if o < 0 || int(o) >= len(headerOptions) {
		return o.String()
	}
	return headerOptions[o]
}

// trunkInfo is what the messages of both directions share.
type trunkInfo interface {
	mediaSettings
	GetHeadersToAttributes() map[string]string
	GetIncludeHeaders() lkpb.SIPHeaderOptions
}

func featuresOf(t trunkInfo) (f telephony.Features) {
	f.HeadersToAttributes, f.IncludeHeaders = t.GetHeadersToAttributes(), headerOptionOf(t.GetIncludeHeaders())
	f.MediaEncryption = encryptionOf(t)
	return f
}

func inboundOf(t *lkpb.SIPInboundTrunkInfo) telephony.Trunk {
	return telephony.Trunk{
		Direction: telephony.Inbound, Name: t.GetName(), Metadata: t.GetMetadata(), Numbers: t.GetNumbers(), Username: t.GetAuthUsername(), Password: t.GetAuthPassword(),
		AllowedAddresses: t.GetAllowedAddresses(), AllowedCallers: t.GetAllowedNumbers(), MaxCallSeconds: int(t.GetMaxCallDuration().GetSeconds()), Features: featuresOf(t),
	}
}

func inbound(t telephony.Trunk) *lkpb.SIPInboundTrunkInfo {
	info := &lkpb.SIPInboundTrunkInfo{
		SipTrunkId: t.ID, Name: t.Name, Metadata: t.Metadata, Numbers: t.Numbers, AuthUsername: t.Username, AuthPassword: t.Password,
		AllowedAddresses: t.AllowedAddresses, AllowedNumbers: t.AllowedCallers, MediaEncryption: describeEncryption(t.MediaEncryption),
		HeadersToAttributes: t.HeadersToAttributes, IncludeHeaders: lkpb.SIPHeaderOptions(slices.Index(headerOptions[:], t.IncludeHeaders)),
	}
	if t.MaxCallSeconds > 0 {
		info.MaxCallDuration = durationpb.New(time.Duration(t.MaxCallSeconds) * time.Second)
	}
	return info
}

func (a API) createInbound(ctx context.Context, r *lkpb.CreateSIPInboundTrunkRequest) (*lkpb.SIPInboundTrunkInfo, error) {
	trunk, err := a.Service.PutTrunk(ctx, inboundOf(r.Trunk))
	return inbound(trunk), err
}

func (a API) getInbound(ctx context.Context, r *lkpb.GetSIPInboundTrunkRequest) (*lkpb.GetSIPInboundTrunkResponse, error) {
	trunk, err := a.Service.Trunk(ctx, r.SipTrunkId, telephony.Inbound)
	return &lkpb.GetSIPInboundTrunkResponse{Trunk: inbound(trunk)}, err
}

func outboundOf(t *lkpb.SIPOutboundTrunkInfo) telephony.Trunk {
	return telephony.Trunk{
		Direction: telephony.Outbound, Name: t.GetName(), Metadata: t.GetMetadata(), Numbers: t.GetNumbers(), Username: t.GetAuthUsername(), Password: t.GetAuthPassword(),
		Address: t.GetAddress(), Transport: transportOf(t.GetTransport()), Headers: t.GetHeaders(), Features: featuresOf(t),
	}
}

func outbound(t telephony.Trunk) *lkpb.SIPOutboundTrunkInfo {
	return &lkpb.SIPOutboundTrunkInfo{
		SipTrunkId: t.ID, Name: t.Name, Metadata: t.Metadata, Numbers: t.Numbers, AuthUsername: t.Username, AuthPassword: t.Password,
		Address: t.Address, Transport: lkpb.SIPTransport(slices.Index(transports[:], t.Transport)), Headers: t.Headers, MediaEncryption: describeEncryption(t.MediaEncryption),
		HeadersToAttributes: t.HeadersToAttributes, IncludeHeaders: lkpb.SIPHeaderOptions(slices.Index(headerOptions[:], t.IncludeHeaders)),
	}
}

func (a API) createOutbound(ctx context.Context, r *lkpb.CreateSIPOutboundTrunkRequest) (*lkpb.SIPOutboundTrunkInfo, error) {
	trunk, err := a.Service.PutTrunk(ctx, outboundOf(r.Trunk))
	return outbound(trunk), err
}

func (a API) getOutbound(ctx context.Context, r *lkpb.GetSIPOutboundTrunkRequest) (*lkpb.GetSIPOutboundTrunkResponse, error) {
	trunk, err := a.Service.Trunk(ctx, r.SipTrunkId, telephony.Outbound)
	return &lkpb.GetSIPOutboundTrunkResponse{Trunk: outbound(trunk)}, err
}

// onPage reports whether a record follows so many items of a page. Records are listed in the order of their ids.
func onPage(page *lkpb.Pagination, id string, items int) bool {
	return id > page.GetAfterId() && (page.GetLimit() <= 0 || items < int(page.GetLimit()))
}

// passes reports whether a filter selects a record's list. An empty one of either matches all.
func passes(filter []string, values ...string) bool {
	return len(filter) == 0 || len(values) == 0 || slices.ContainsFunc(values, func(v string) bool { return slices.Contains(filter, v) })
}

func trunks[Info any](ctx context.Context, a API, direction string, page *lkpb.Pagination, ids, numbers []string, describe func(telephony.Trunk) Info) (items []Info) {
	for _, t := range a.Service.Trunks(ctx) {
		if (direction == "" || t.Direction == direction) && passes(ids, t.ID) && (len(numbers) == 0 || t.HasNumber(numbers)) && onPage(page, t.ID, len(items)) {
			items = append(items, describe(t))
		}
	}
	return items
}

func (a API) listInbound(ctx context.Context, r *lkpb.ListSIPInboundTrunkRequest) *lkpb.ListSIPInboundTrunkResponse {
	return &lkpb.ListSIPInboundTrunkResponse{Items: trunks(ctx, a, telephony.Inbound, r.Page, r.TrunkIds, r.Numbers, inbound)}
}

func (a API) listOutbound(ctx context.Context, r *lkpb.ListSIPOutboundTrunkRequest) *lkpb.ListSIPOutboundTrunkResponse {
	return &lkpb.ListSIPOutboundTrunkResponse{Items: trunks(ctx, a, telephony.Outbound, r.Page, r.TrunkIds, r.Numbers, outbound)}
}

// listTrunks is deprecated, and has only the ids.
func (a API) listTrunks(ctx context.Context, r *lkpb.ListSIPTrunkRequest) *lkpb.ListSIPTrunkResponse {
	return &lkpb.ListSIPTrunkResponse{Items: trunks(ctx, a, "", r.Page, nil, nil, func(t telephony.Trunk) *lkpb.SIPTrunkInfo { return &lkpb.SIPTrunkInfo{SipTrunkId: t.ID} })}
}

func (a API) deleteTrunk(ctx context.Context, r *lkpb.DeleteSIPTrunkRequest) (*lkpb.SIPTrunkInfo, error) {
	return &lkpb.SIPTrunkInfo{SipTrunkId: r.SipTrunkId}, a.Service.DeleteTrunk(ctx, r.SipTrunkId)
}

func (a API) createRule(ctx context.Context, r *lkpb.CreateSIPDispatchRuleRequest) (*lkpb.SIPDispatchRuleInfo, error) {
	info := r.DispatchRule
	if info == nil {
		info = &lkpb.SIPDispatchRuleInfo{
			Rule: r.Rule, TrunkIds: r.TrunkIds, HidePhoneNumber: r.HidePhoneNumber, Name: r.Name, Metadata: r.Metadata,
			InboundNumbers: r.InboundNumbers, Attributes: r.Attributes, RoomConfig: r.RoomConfig,
		}
	}
	rule, err := ruleOf(info, a.AutoCreate)
	if err == nil {
		rule, err = a.Service.AddRule(ctx, rule)
	}
	return describeRule(rule), err
}

func ruleOf(info *lkpb.SIPDispatchRuleInfo, createRoom bool) (telephony.Rule, error) {
	direct := info.Rule.GetDispatchRuleDirect()
	rule := telephony.Rule{
		Name: info.Name, Metadata: info.Metadata, TrunkIDs: info.TrunkIds, Numbers: info.Numbers, Callers: info.InboundNumbers,
		Room: direct.GetRoomName(), PIN: direct.GetPin(), CreateRoom: createRoom, HidePhoneNumber: info.HidePhoneNumber, Attributes: info.Attributes,
	}
	if individual := info.Rule.GetDispatchRuleIndividual(); individual != nil {
		rule.RoomPrefix, rule.PIN = &individual.RoomPrefix, individual.Pin
	}
	err := checkRuleEncryption(info)
	if info.Rule.GetDispatchRuleCallee() != nil || info.RoomConfig.GetEgress() != nil {
		err = twirp.Errorf(twirp.Unimplemented, "Fjord implements neither dispatch_rule_callee nor egress in room_config")
	}
	if err == nil && info.RoomConfig != nil {
		rule.RoomConfig, err = protojson.Marshal(info.RoomConfig)
	}
	return rule, err
}

func describeRule(r telephony.Rule) *lkpb.SIPDispatchRuleInfo {
	info := &lkpb.SIPDispatchRuleInfo{
		SipDispatchRuleId: r.ID, Name: r.Name, Metadata: r.Metadata, TrunkIds: r.TrunkIDs, Numbers: r.Numbers, InboundNumbers: r.Callers,
		HidePhoneNumber: r.HidePhoneNumber, Attributes: r.Attributes,
		Rule: &lkpb.SIPDispatchRule{Rule: &lkpb.SIPDispatchRule_DispatchRuleDirect{DispatchRuleDirect: &lkpb.SIPDispatchRuleDirect{RoomName: r.Room, Pin: r.PIN}}},
	}
	if r.RoomPrefix != nil {
		info.Rule.Rule = &lkpb.SIPDispatchRule_DispatchRuleIndividual{DispatchRuleIndividual: &lkpb.SIPDispatchRuleIndividual{RoomPrefix: *r.RoomPrefix, Pin: r.PIN}}
	}
	info.RoomConfig, _ = configOf(r.RoomConfig) // it was checked
	return info
}

func (a API) listRules(ctx context.Context, r *lkpb.ListSIPDispatchRuleRequest) *lkpb.ListSIPDispatchRuleResponse {
	response := &lkpb.ListSIPDispatchRuleResponse{}
	for _, rule := range a.Service.Rules(ctx) {
		if passes(r.DispatchRuleIds, rule.ID) && passes(r.TrunkIds, rule.TrunkIDs...) && onPage(r.Page, rule.ID, len(response.Items)) {
			response.Items = append(response.Items, describeRule(rule))
		}
	}
	return response
}

func (a API) deleteRule(ctx context.Context, r *lkpb.DeleteSIPDispatchRuleRequest) (*lkpb.SIPDispatchRuleInfo, error) {
	rule, err := a.Service.DeleteRule(ctx, r.SipDispatchRuleId)
	return describeRule(rule), err
}
