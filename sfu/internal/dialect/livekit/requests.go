package livekit

import (
	"encoding/json"
	"errors"
	"time"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
)

// handle ignores candidates, because the server is ICE-lite, and requests that the schema does not have.
func (c *call) handle(request *lkpb.SignalRequest) {
	switch m := request.Message.(type) {
	case *lkpb.SignalRequest_Offer:
		c.negotiation.offered(m.Offer)
	case *lkpb.SignalRequest_Answer:
		c.negotiation.answered(m.Answer)
	case *lkpb.SignalRequest_Trickle:
		c.negotiation.answerEarly()
	case *lkpb.SignalRequest_AddTrack:
		c.publications.add(m.AddTrack)
	case *lkpb.SignalRequest_Mute:
		c.publications.mute(m.Mute)
	case *lkpb.SignalRequest_UpdateAudioTrack:
		c.publications.edit(m.UpdateAudioTrack.TrackSid, func(t *lkpb.TrackInfo) { lk.SetAudioFeatures(t, m.UpdateAudioTrack.Features) })
	case *lkpb.SignalRequest_UpdateVideoTrack:
		c.publications.edit(m.UpdateVideoTrack.TrackSid, func(t *lkpb.TrackInfo) { t.Width, t.Height = m.UpdateVideoTrack.Width, m.UpdateVideoTrack.Height })
	case *lkpb.SignalRequest_SubscriptionPermission:
		c.publications.restrict(m.SubscriptionPermission)
	case *lkpb.SignalRequest_Subscription:
		c.reception.subscribe(m.Subscription)
	case *lkpb.SignalRequest_TrackSetting:
		c.reception.configure(m.TrackSetting)
	case *lkpb.SignalRequest_SyncState:
		c.reception.synchronize(m.SyncState)
		c.publications.synchronize(m.SyncState.GetPublishTracks())
	case *lkpb.SignalRequest_UpdateMetadata:
		c.self.request(m.UpdateMetadata)
	default:
		c.handleSession(request)
	}
}

func (c *call) handleSession(request *lkpb.SignalRequest) {
	switch m := request.Message.(type) {
	case *lkpb.SignalRequest_Ping:
		c.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_Pong{Pong: time.Now().UnixMilli()}})
	case *lkpb.SignalRequest_PingReq:
		pong := &lkpb.Pong{LastPingTimestamp: m.PingReq.Timestamp, Timestamp: time.Now().UnixMilli()}
		c.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_PongResp{PongResp: pong}})
	case *lkpb.SignalRequest_Leave:
		c.self.leave(m.Leave)
	case *lkpb.SignalRequest_Simulate:
		c.simulate(m.Simulate)
	case *lkpb.SignalRequest_PublishDataTrackRequest:
		c.refuseUnsupported("data tracks", &lkpb.RequestResponse{Request: &lkpb.RequestResponse_PublishDataTrack{PublishDataTrack: m.PublishDataTrackRequest}})
	case *lkpb.SignalRequest_StoreDataBlobRequest:
		c.refuseUnsupported("data blobs", &lkpb.RequestResponse{RequestId: m.StoreDataBlobRequest.RequestId})
	case *lkpb.SignalRequest_GetDataBlobRequest:
		c.refuseUnsupported("data blobs", &lkpb.RequestResponse{RequestId: m.GetDataBlobRequest.RequestId})
	}
}

// refuseUnsupported avoids NOT_ALLOWED, for which SDKs replace the message with one about a missing grant.
func (c *call) refuseUnsupported(feature string, r *lkpb.RequestResponse) {
	r.Reason, r.Message = lkpb.RequestResponse_UNSUPPORTED_TYPE, "Fjord does not support "+feature
	c.data.complain("request refused", r.Message)
	c.respond(r)
}

func (c *call) respond(r *lkpb.RequestResponse) {
	c.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_RequestResponse{RequestResponse: r}})
}

// simulate serves the test suites of applications. It affects only the client that asks.
func (c *call) simulate(s *lkpb.SimulateScenario) {
	switch {
	case s.GetMigration():
		c.socket.leave(lkpb.DisconnectReason_MIGRATION, lkpb.LeaveRequest_RESUME)
	case s.GetNodeFailure(), s.GetServerLeave(), s.GetLeaveRequestFullReconnect():
		c.socket.reconnect(errors.New("it has asked for a simulated failure"))
	}
}

// packet takes data for the client, or a command for the dialect.
func (c *call) packet(p dialect.Packet) {
	if !p.Control {
		c.data.deliver(p)
		return
	}
	var command lk.Command
	switch err := json.Unmarshal(p.Payload, &command); {
	case err != nil:
		c.socket.log.Warn("a command for a LiveKit client is malformed", "error", err)
	case command.Quality != nil:
		c.quality.reported(p.From, command.Quality)
	case command.Records:
		c.roster.Recording.announced()
	case p.From != "":
	case command.Update != nil:
		c.self.command(command)
	case command.Mute != nil:
		c.publications.muteForBackend(command.Mute)
	case command.Subscribe != nil:
		c.reception.subscribe(command.Subscribe)
	}
}
