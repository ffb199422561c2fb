package livekit

import (
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
)

// announceDelay lets an SDK attach a new track first. Android's ignores the state of a track that it lacks.
const announceDelay = 250 * time.Millisecond

// reception is what the client wants of the other participants' tracks.
type reception struct {
	call      *call
	Selection dialect.Selection
}

func sidsOf(r *lkpb.UpdateSubscription) map[string]bool {
	sids := map[string]bool{}
	for _, sid := range r.GetTrackSids() {
		sids[sid] = true
	}
	for _, p := range r.GetParticipantTracks() {
		for _, sid := range p.GetTrackSids() {
			sids[sid] = true
		}
	}
	return sids
}

// subscribe keeps only choices about tracks that the room has, which bounds them.
func (r *reception) subscribe(request *lkpb.UpdateSubscription) {
	sids, chosen := sidsOf(request), map[string]bool{}
	for _, t := range r.call.roster.tracks {
		if sids[t.Info.Sid] {
			chosen[t.ID] = request.Subscribe
			delete(sids, t.Info.Sid)
		} else if wanted, named := r.Selection.Tracks[t.ID]; named {
			chosen[t.ID] = wanted
		}
	}
	r.Selection.Tracks = chosen
	r.call.session.Select(r.Selection)
	if request.GetSubscribe() && len(sids) <= connection.MaxTracks {
		for sid := range sids {
			r.refuse(sid, lkpb.SubscriptionError_SE_TRACK_NOTFOUND)
		}
	}
}

func (r *reception) configure(s *lkpb.UpdateTrackSettings) {
	for _, t := range r.call.roster.tracks {
		if slices.Contains(s.TrackSids, t.Info.Sid) {
			t.Settings = &lkpb.UpdateTrackSettings{Disabled: s.Disabled, Quality: s.Quality, Height: s.Height}
			r.apply(t)
		}
	}
}

// added takes a track that has got a slot.
func (r *reception) added(track *forward.Track) {
	roster := &r.call.roster
	p := roster.Others[track.Owner()]
	if tracks, due := roster.early[track.Owner()]; due && p != nil { // during an arrival
		roster.setTracks(p, tracks, nil)
		roster.tellOf(p)
	}
	if t := p.track(track.ID()); t != nil {
		t.HasSlot = true
		r.apply(t)
	}
}

func (r *reception) settingsOf(t *remoteTrack) *lkpb.UpdateTrackSettings {
	switch {
	case t.Settings != nil:
		return t.Settings
	case r.call.features.AdaptiveStream: // it starts low, until it knows its element's size
		return &lkpb.UpdateTrackSettings{Quality: lkpb.VideoQuality_LOW}
	}
	return &lkpb.UpdateTrackSettings{Quality: lkpb.VideoQuality_HIGH}
}

func (r *reception) apply(t *remoteTrack) {
	s, subscriptions := r.settingsOf(t), r.call.session.Subscriptions()
	if t.Info.Type == lkpb.TrackType_VIDEO {
		subscriptions.Apply(subscription.SetTarget{TrackID: t.ID, Target: targetOf(s, t.RIDs)})
	}
	subscriptions.Apply(subscription.Pause{TrackID: t.ID, Paused: s.GetDisabled() || s.GetQuality() == lkpb.VideoQuality_OFF})
}

// targetOf names the nearest variant that exists, for a track whose heights are not known.
func targetOf(s *lkpb.UpdateTrackSettings, rids []string) forward.Target {
	height, order := int(min(s.GetHeight(), 1<<15)), "hml"
	switch {
	case height == 0 && s.GetQuality() == lkpb.VideoQuality_LOW, height > 0 && height <= 225:
		order = "lmh"
	case height == 0 && s.GetQuality() == lkpb.VideoQuality_MEDIUM, height > 0 && height <= 450:
		order = "mhl"
	}
	at := max(0, strings.IndexAny(order, strings.Join(rids, "")))
	return forward.Target{RID: order[at : at+1], Height: height}
}

func (r *reception) refuse(sid string, cause lkpb.SubscriptionError) {
	response := &lkpb.SubscriptionResponse{TrackSid: sid, Err: cause}
	r.call.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_SubscriptionResponse{SubscriptionResponse: response}})
}

func (r *reception) suspended(track *forward.Track, on bool) {
	p := r.call.roster.Others[track.Owner()]
	if t := p.track(track.ID()); t != nil && t.Suspended != on {
		t.Suspended = on
		r.tellStream(p, t)
	}
}

// announceStreams sends the state of the videos that have started, which mobile SDKs take for paused until then.
func (r *reception) announceStreams() {
	subscriptions, started := r.call.session.Subscriptions(), map[*remoteTrack]bool{}
	for _, t := range r.call.roster.tracks {
		if t.HasSlot && !t.Announced && t.Info.Type == lkpb.TrackType_VIDEO && subscriptions.Streams(t.ID) {
			started[t] = true
		}
	}
	if len(started) == 0 {
		return
	}
	r.call.session.After(announceDelay, func() {
		for p, t := range r.call.roster.tracks {
			if started[t] && !t.Announced && subscriptions.Streams(t.ID) {
				t.Announced = true
				r.tellStream(p, t)
			}
		}
	})
}

func (r *reception) tellStream(p *participant, t *remoteTrack) {
	state := &lkpb.StreamStateInfo{ParticipantSid: p.sid, TrackSid: t.Info.Sid}
	if t.Suspended {
		state.State = lkpb.StreamState_PAUSED
	}
	states := &lkpb.StreamStateUpdate{StreamStates: []*lkpb.StreamStateInfo{state}}
	r.call.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_StreamStateUpdate{StreamStateUpdate: states}})
}

func (r *reception) tellPermission(p *participant, t *remoteTrack) {
	permission := &lkpb.SubscriptionPermissionUpdate{ParticipantSid: p.sid, TrackSid: t.Info.Sid, Allowed: !t.Forbidden}
	r.call.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_SubscriptionPermissionUpdate{SubscriptionPermissionUpdate: permission}})
}

func (r *reception) resume() {
	for _, t := range r.call.roster.tracks {
		t.received = r.call.session.Subscriptions().Streams(t.ID)
	}
	r.tellStates(true)
}

// tellStates sends what a new client does not assume, or all that one may have missed.
func (r *reception) tellStates(resumed bool) {
	for p, t := range r.call.roster.tracks {
		if t.Forbidden || resumed {
			r.tellPermission(p, t)
		}
		if t.HasSlot && resumed && t.Info.Type == lkpb.TrackType_VIDEO {
			r.tellStream(p, t)
		}
	}
}
