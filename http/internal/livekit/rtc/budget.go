package rtc

import (
	"bytes"
	"sync/atomic"

	"github.com/fjord-media/fjord/internal/budget"
	"github.com/fjord-media/fjord/internal/livekit/lkpb"
)

// echo is the size of what the dialect sends back for a change of the participant: its whole state,
// however small the request was.
type echo struct{ update, profile atomic.Int64 }

// sidWindow covers the first participant's sid in an update.
const sidWindow = 48

// noteUpdate takes an encoded SignalResponse with an update.
func (e *echo) noteUpdate(response []byte, sid string) {
	if bytes.Contains(response[:min(len(response), sidWindow)], []byte(sid)) {
		e.update.Store(int64(len(response)))
	}
}

// spend charges a request that costs more than other messages.
func (s *session) spend(request *lkpb.SignalRequest) {
	state := int(s.echo.update.Load() + s.echo.profile.Load())
	switch request.GetMessage().(type) {
	case *lkpb.SignalRequest_UpdateMetadata, *lkpb.SignalRequest_Mute:
		s.client.Spend(budget.Bytes, state)
	case *lkpb.SignalRequest_Offer, *lkpb.SignalRequest_Answer:
		s.client.Spend(budget.Negotiations, 1)
	case *lkpb.SignalRequest_AddTrack, *lkpb.SignalRequest_SubscriptionPermission:
		s.client.Spend(budget.Publications, 1)
	case *lkpb.SignalRequest_Subscription, *lkpb.SignalRequest_SyncState:
		s.client.Spend(budget.Subscriptions, 1)
	}
}
