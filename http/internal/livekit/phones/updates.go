package phones

import (
	"cmp"
	"context"
	"maps"

	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/services/telephony"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func checkUpdate(id string, hasAction bool) error {
	if id == "" || !hasAction {
		return twirp.Errorf(twirp.InvalidArgument, "an id, and either replace or update, are required")
	}
	return nil
}

func set[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}

// updated does not change list, which a stored record may share. Items with the same result of normal
// are the same, unless that is "".
func updated(list []string, u *lkpb.ListUpdate, normal func(string) string) []string {
	switch {
	case u.GetClear():
		return nil
	case len(u.GetSet()) > 0:
		return u.Set
	}
	key := func(item string) string { return cmp.Or(normal(item), item) }
	removed, present := map[string]bool{}, map[string]bool{}
	for _, item := range u.GetRemove() {
		removed[key(item)] = true
	}
	var result []string
	for _, item := range list {
		if k := key(item); !removed[k] {
			result, present[k] = append(result, item), true
		}
	}
	for _, item := range u.GetAdd() {
		if k := key(item); !present[k] {
			result, present[k] = append(result, item), true
		}
	}
	return result
}

func verbatim(item string) string { return item }

// replaced keeps a trunk's registration, authentication id and fingerprint, for which LiveKit's messages have no fields.
func replaced(old, t telephony.Trunk) telephony.Trunk {
	t.Register, t.AuthUsername, t.CertificateFingerprint = old.Register, old.AuthUsername, old.CertificateFingerprint
	if t.Register && t.Direction == telephony.Inbound {
		t.Address, t.Transport = old.Address, old.Transport
	}
	return t
}

func (a API) updateInbound(ctx context.Context, r *lkpb.UpdateSIPInboundTrunkRequest) (*lkpb.SIPInboundTrunkInfo, error) {
	if err := checkUpdate(r.SipTrunkId, r.Action != nil); err != nil {
		return nil, err
	}
	trunk, err := a.Service.UpdateTrunk(ctx, r.SipTrunkId, telephony.Inbound, func(t telephony.Trunk) telephony.Trunk {
		u := r.GetUpdate()
		if u == nil {
			return replaced(t, inboundOf(r.GetReplace()))
		}
		t.Numbers = updated(t.Numbers, u.Numbers, telephony.NormalNumber)
		t.AllowedAddresses = updated(t.AllowedAddresses, u.AllowedAddresses, telephony.NormalAddress)
		t.AllowedCallers = updated(t.AllowedCallers, u.AllowedNumbers, telephony.NormalNumber)
		set(&t.Username, u.AuthUsername)
		set(&t.Password, u.AuthPassword)
		set(&t.Name, u.Name)
		set(&t.Metadata, u.Metadata)
		updateEncryption(&t.MediaEncryption, u.MediaEncryption, u)
		return t
	})
	return inbound(trunk), err
}

func (a API) updateOutbound(ctx context.Context, r *lkpb.UpdateSIPOutboundTrunkRequest) (*lkpb.SIPOutboundTrunkInfo, error) {
	if err := checkUpdate(r.SipTrunkId, r.Action != nil); err != nil {
		return nil, err
	}
	trunk, err := a.Service.UpdateTrunk(ctx, r.SipTrunkId, telephony.Outbound, func(t telephony.Trunk) telephony.Trunk {
		u := r.GetUpdate()
		if u == nil {
			return replaced(t, outboundOf(r.GetReplace()))
		}
		t.Numbers = updated(t.Numbers, u.Numbers, telephony.NormalNumber)
		if u.Transport != nil {
			t.Transport = transportOf(*u.Transport)
		}
		set(&t.Address, u.Address)
		set(&t.Username, u.AuthUsername)
		set(&t.Password, u.AuthPassword)
		set(&t.Name, u.Name)
		set(&t.Metadata, u.Metadata)
		updateEncryption(&t.MediaEncryption, u.MediaEncryption, u)
		return t
	})
	return outbound(trunk), err
}

func (a API) updateRule(ctx context.Context, r *lkpb.UpdateSIPDispatchRuleRequest) (*lkpb.SIPDispatchRuleInfo, error) {
	if err := cmp.Or(checkUpdate(r.SipDispatchRuleId, r.Action != nil), checkRuleEncryption(r.GetUpdate())); err != nil {
		return nil, err
	}
	rule, err := a.Service.UpdateRule(ctx, r.SipDispatchRuleId, func(old telephony.Rule) (telephony.Rule, error) {
		u := r.GetUpdate()
		if u == nil {
			return ruleOf(r.GetReplace(), old.CreateRoom)
		}
		info := describeRule(old)
		info.TrunkIds, info.Rule, info.Attributes = updated(info.TrunkIds, u.TrunkIds, verbatim), cmp.Or(u.Rule, info.Rule), map[string]string{}
		set(&info.Name, u.Name)
		set(&info.Metadata, u.Metadata)
		maps.Copy(info.Attributes, old.Attributes)
		maps.Copy(info.Attributes, u.Attributes)
		maps.DeleteFunc(info.Attributes, func(_, value string) bool { return value == "" })
		return ruleOf(info, old.CreateRoom)
	})
	return describeRule(rule), err
}
