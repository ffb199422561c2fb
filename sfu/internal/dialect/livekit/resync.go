package livekit

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// A websocket can lose its last messages in both directions. The client's sync_state makes up for
// its requests, and the server repeats the responses that the whole state does not replace.

// lossWindow covers the responses that a client can have missed: it resumes without a pong after pingTimeout.
const lossWindow = (pingTimeout + pingInterval) * time.Second

func (r *reception) synchronize(state *lkpb.SyncState) {
	if state.GetSubscription().GetSubscribe() {
		r.subscribe(state.Subscription)
	} else if sids := r.declined(sidsOf(state.GetSubscription())); len(sids) > 0 {
		r.subscribe(&lkpb.UpdateSubscription{TrackSids: sids})
	}
	for _, t := range r.call.roster.tracks {
		disabled := slices.Contains(state.TrackSidsDisabled, t.Info.Sid)
		if disabled == t.Settings.GetDisabled() || !disabled && !r.call.features.ListsDisabled {
			continue
		}
		t.Settings = r.settingsOf(t)
		t.Settings.Disabled = disabled
		r.apply(t)
	}
}

// declined returns the listed tracks from which the application has unsubscribed. Some SDKs also list a
// track that they merely have not received yet, and the Go SDK lists only those.
func (r *reception) declined(listed map[string]bool) []string {
	if r.call.features.Pion {
		return nil
	}
	for _, t := range r.call.roster.tracks {
		if !t.received {
			delete(listed, t.Info.Sid)
		}
	}
	return slices.Collect(maps.Keys(listed))
}

// synchronize takes the tracks that the client believes it publishes.
func (p *publications) synchronize(listed []*lkpb.TrackPublishedResponse) {
	known := map[string]bool{}
	for _, entry := range listed {
		switch info := entry.GetTrack(); {
		case info == nil:
		case p.find(info.Sid) != nil:
			known[info.Sid] = true
		case !p.permits(info):
			p.tellUnpublished(info.Sid)
		default:
			p.call.socket.reconnect(fmt.Errorf("it publishes the track %q, which this node does not have", info.Sid))
			return
		}
	}
	for _, t := range p.Tracks { // livekit-client offers a track before it has the response
		if t.Info.Mid != "" && !known[t.Info.Sid] && time.Since(t.Requested) < lossWindow {
			p.confirm(t.CID, t)
		}
	}
}

func (p *publications) tellUnpublished(sid string) {
	p.call.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_TrackUnpublished{TrackUnpublished: &lkpb.TrackUnpublishedResponse{TrackSid: sid}}})
}

// muteForBackend asks the client again at each resume, until it has sent a mute of its own.
// It would otherwise go on capturing, and could undo the mute.
func (p *publications) muteForBackend(r *lkpb.MuteTrackRequest) {
	p.call.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_Mute{Mute: r}})
	p.mute(r)
	if t := p.find(r.Sid); t != nil {
		t.MuteAsked = r.Muted
	}
}

// repeat sends what the client may have missed of a track.
func (p *publications) repeat(t *publication) {
	if t.MuteAsked {
		p.muteForBackend(&lkpb.MuteTrackRequest{Sid: t.Info.Sid, Muted: true})
	}
	if time.Since(t.SubscribedAt) < lossWindow {
		t.Subscribed = false
		p.watchSubscribers()
	}
}
