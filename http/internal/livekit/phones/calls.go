package phones

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/services/telephony"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// transferPoll is the interval at which a request reads the state of its transfer.
const transferPoll = 200 * time.Millisecond

const statusTimeout = 408

func (a API) dial(ctx context.Context, c auth.Claims, r *lkpb.CreateSIPParticipantRequest) (*lkpb.SIPParticipantInfo, error) {
	if err := a.check(c.SIP.Call, "sip.call"); err != nil {
		return nil, err
	}
	ringing := r.RingingTimeout.AsDuration()
	if r.WaitUntilAnswered {
		ringing = min(ringing, telephony.MaxRinging)
	}
	request := telephony.Dialing{
		TrunkID: r.SipTrunkId, PhoneNumber: r.SipCallTo, CallerID: r.SipNumber, Room: r.RoomName, CreateRoom: a.AutoCreate,
		Identity: r.ParticipantIdentity, Name: r.ParticipantName, Metadata: r.ParticipantMetadata, Attributes: r.ParticipantAttributes, HidePhoneNumber: r.HidePhoneNumber,
		MediaEncryption: encryptionOf(r), Headers: r.Headers, IncludeHeaders: headerOptionOf(r.IncludeHeaders), Digits: r.Dtmf, RingingSeconds: ringing.Seconds(), MaxCallSeconds: r.MaxCallDuration.AsDuration().Seconds(),
	}
	if t := r.Trunk; t != nil && r.SipTrunkId == "" {
		request.Trunk = &telephony.Trunk{Address: t.Hostname, Transport: transportOf(t.Transport), Username: t.AuthUsername, Password: t.AuthPassword}
		request.Trunk.HeadersToAttributes = t.HeadersToAttributes
	}
	dialed, err := a.Service.Dial(ctx, request)
	if err != nil {
		return nil, translate(err)
	}
	if r.WaitUntilAnswered {
		if call := dialed.Await(ctx); !call.Answered {
			if call.Reason == component.CallNoAnswer && call.SIPStatus == 0 {
				call.SIPStatus = statusTimeout
			}
			return nil, cmp.Or(ctx.Err(), failure("the call has failed: "+call.Reason, call.SIPStatus, call.Detail))
		}
	}
	return &lkpb.SIPParticipantInfo{ParticipantId: dialed.SID, ParticipantIdentity: dialed.Identity, RoomName: r.RoomName, SipCallId: dialed.ID}, nil
}

// failure has the SIP status in its meta, where LiveKit's SDKs read it.
func failure(what string, status int, detail string) error {
	err := &twirp.Error{Code: twirp.FailedPrecondition, Message: what + ": " + detail}
	if status != 0 {
		code := strconv.Itoa(status)
		err.Meta = map[string]string{"sip_status_code": code, "sip_status": strings.TrimPrefix(detail, code+" ")}
	}
	switch status { // SDKs may repeat a request after 503, which would ring the phone again
	case 480, 486, 600:
		err.Code = twirp.ResourceExhausted
	case 404, 410, 604:
		err.Code = twirp.NotFound
	case 401, 403, 407, 603:
		err.Code = twirp.PermissionDenied
	case statusTimeout:
		err.Code = twirp.DeadlineExceeded
	}
	return err
}

func (a API) transfer(ctx context.Context, c auth.Claims, r *lkpb.TransferSIPParticipantRequest) (*lkpb.TransferSIPParticipantResponse, error) {
	if err := a.check(c.SIP.Call && c.Video.RoomAdmin && c.Video.Room == r.RoomName, "sip.call, and roomAdmin for the room"); err != nil {
		return nil, err
	}
	call, err := a.Service.Do(ctx, telephony.Command{
		Room: c.RoomID(r.RoomName), Identity: r.ParticipantIdentity,
		Transfer: &telephony.Referral{To: r.TransferTo, Headers: r.Headers, RingingSeconds: r.RingingTimeout.AsDuration().Seconds()},
	})
	for err == nil && call.Transfer.State == telephony.TransferPending {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(transferPoll):
			call, err = a.Service.Do(ctx, telephony.Command{ID: call.ID})
		}
	}
	if err == nil && call.Transfer.State == telephony.TransferFailed {
		err = failure("the transfer has failed", call.Transfer.SIPStatus, call.Transfer.Detail)
	}

	done := &lkpb.TransferSIPParticipantResponse{Status: lkpb.SIPTransferStatus_STS_TRANSFER_SUCCESSFUL, Reason: lkpb.SIPTransferReason_STR_COMPLETED}
	return done, translate(err)
}
