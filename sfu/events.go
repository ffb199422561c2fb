package sfu

import (
	"cmp"
	"slices"

	"github.com/fjord-media/fjord/sfu/signal"
)

// handleEvent handles a media event of the client other than connect and disconnect.
// An error crashes the peer.
func (s *session) handleEvent(e signal.Event) error {
	switch e := e.(type) {
	case signal.UpdateEndpointMetadata:
		if metadata, ok := s.newMetadata("", e.Metadata); ok {
			s.member.UpdateMetadata(metadata)
		}
	case signal.UpdateTrackMetadata:
		u := s.published[e.TrackID]
		if u == nil {
			return nil
		}
		if metadata, ok := s.newMetadata(e.TrackID, e.Metadata); ok {
			u.metadata = metadata
			s.enforce([]*upTrack{u}) // they may call it a screen now
			s.member.UpdateTrackMetadata(u.config.ID, metadata)
		}
	case signal.ToggleTrackEncoding:
		if u := s.published[e.TrackID]; u != nil {
			s.member.ToggleEncoding(u.config.ID, e.Encoding, e.Disabled)
		}
	case signal.RenegotiateTracks:
		s.roundRequested()
	case signal.SDPOffer:
		if len(s.down.used) > maxUsedSSRCs {
			return errTooManySSRCs
		}
		return s.offered(e)
	case signal.SetTargetTrackVariant:
		s.target(e)
	case signal.TrackVariantBitrates:
		if u := s.published[e.TrackID]; u != nil {
			u.declare(e)
		}
	case signal.Candidate, signal.Ignored: // nothing to learn from them
	default:
		s.handleExtension(e)
	}
	return nil
}

// target is the variant that the client wishes to receive.
func (s *session) target(e signal.SetTargetTrackVariant) {
	l := s.slotOfID(e.TrackID)
	if l == nil || !slices.Contains([]string{"l", "m", "h"}, e.Variant) {
		s.log.Debug("target variant ignored", "track_id", e.TrackID, "variant", e.Variant)
		return
	}
	s.targets[l.track] = target{e.Variant, e.Height}
	if l.down != nil {
		l.down.setTarget(s.targets[l.track])
	}
}

// notice handles what the room tells.
func (s *session) notice(n Notice) {
	switch n := n.(type) {
	case Joined:
		if s.arrived {
			s.rejoined(n)
		} else {
			s.joined(n)
		}
	case EndpointRemoved:
		s.removed(n)
	case endpointAbsent:
		s.markAbsent(n.Endpoint)
	case absenceEnded:
		s.dropStale(n.ID)
	case EndpointUpdated:
		s.tell(signal.EndpointUpdated{ID: n.Endpoint.ID, EndpointID: n.Endpoint.ID, Metadata: n.Endpoint.Metadata, Identity: n.Endpoint.Identity})
	case TracksPublished:
		if rest, withdrawn := s.continueTracks(n.Tracks); s.announce(n.Endpoint, rest) || withdrawn {
			s.trigger()
		}
	case TracksUnpublished:
		s.withdraw(n.Endpoint, n.Tracks)
		s.trigger()
	case TrackUpdated:
		if s.slotOf(n.Track) != nil {
			s.tell(signal.TrackUpdated{EndpointID: n.Track.Owner(), TrackID: n.Track.ID(), Metadata: n.Metadata})
		}
	case EncodingToggled:
		s.toggled(n)
	case TrackMuted:
		if n.Track.Owner() == s.peer.id || s.slotOf(n.Track) != nil {
			s.tellExtension(signal.TrackMuted{EndpointID: n.Track.Owner(), TrackID: n.Track.ID(), MutedBy: string(n.By)})
		}
	case Message:
		s.deliver(n)
	}
}

func (s *session) toggled(n EncodingToggled) {
	if s.slotOf(n.Track) == nil {
		return
	}
	e := signal.TrackEncodingDisabled{EndpointID: n.Track.Owner(), TrackID: n.Track.ID(), Encoding: n.RID}
	if n.Disabled {
		s.tell(e)
	} else {
		s.tell(signal.TrackEncodingEnabled(e))
	}
}

// joined greets the client and offers it everything there is.
func (s *session) joined(n Joined) {
	s.member = n.Member
	c := s.connectedEvent()
	var all []*Track
	for _, o := range n.Others {
		all = append(all, o.Tracks...)
	}
	admitted := s.admitAll(all)
	for i, o := range n.Others {
		o.Tracks = admitted[o.ID]
		n.Others[i] = o
		metadata, tracks := s.describe(o.Tracks)
		c.Others = append(c.Others, signal.Endpoint{
			ID: o.ID, Type: string(o.Type), Metadata: o.Metadata, TrackMetadata: metadata, Tracks: tracks, Identity: o.Identity,
		})
	}
	s.tell(c)
	s.member.UpdateIdentity(c.Identity) // it may have changed since Info
	for _, o := range n.Others {
		s.introduce(o.ID, o.Tracks)
	}
	if len(s.slots) > 0 {
		s.trigger()
	}
}

// connectedEvent lacks the other endpoints. It begins the log for resume.
func (s *session) connectedEvent() signal.Connected {
	c := signal.Connected{ID: s.peer.id, Others: []signal.Endpoint{}, Identity: s.peer.rules.Identity}
	if s.extended {
		c.Permissions, c.PlaybackStats = &s.peer.rules.Permissions, true
		c.Publications = s.allPublications()
	}
	if s.resumes {
		c.ResumeID = s.peer.resumption.begin()
	}
	return c
}

var (
	noMetadata = map[string]any{}
	noTracks   = map[string]signal.TrackInfo{}
)

// describe writes tracks as clients read them. Most people in a large room have none.
func (s *session) describe(list []*Track) (map[string]any, map[string]signal.TrackInfo) {
	if len(list) == 0 {
		return noMetadata, noTracks
	}
	metadata, tracks := map[string]any{}, map[string]signal.TrackInfo{}
	for _, t := range list {
		info := signal.TrackInfo{Metadata: t.Metadata(), Simulcast: signal.Simulcast{Active: []string{"h"}, Disabled: []string{}}}
		if t.Simulcast() {
			info.Simulcast = signal.Simulcast{Enabled: true, Active: t.config.RIDs, Disabled: append([]string{}, t.Disabled()...)}
		}
		if s.extended {
			info.Source, info.MutedBy = t.config.Source, string(t.MutedBy())
		}
		metadata[t.ID()], tracks[t.ID()] = info.Metadata, info
	}
	return metadata, tracks
}

// announce gives new tracks a place in the next offer and tells of them. It reports
// false when there is none for any.
func (s *session) announce(endpoint string, list []*Track) bool {
	admitted := s.admit(list)
	s.introduce(endpoint, admitted)
	return len(admitted) > 0
}

func (s *session) introduce(endpoint string, list []*Track) {
	if len(list) == 0 {
		return
	}
	metadata, tracks := s.describe(list)
	s.tell(signal.TracksAdded{EndpointID: endpoint, TrackMetadata: metadata, Tracks: tracks})
}

// withdraw tells that tracks are gone: now, if the client has them in its map
// of mids, or after the answer that maps them; earlier it would not find them.
func (s *session) withdraw(endpoint string, list []*Track) {
	var ids []string
	s.waiting = slices.DeleteFunc(s.waiting, func(t *Track) bool { return slices.Contains(list, t) })
	for _, t := range list {
		delete(s.targets, t)
		l := s.slotOf(t)
		if l == nil {
			continue
		}
		if s.peer.options.OneOffer != nil && l.mapped {
			l.former, l.ended = t, cmp.Or(l.down, l.ended)
		}
		l.unlink()
		if !l.mapped {
			l.leaving, l.stale = true, false
			continue
		}
		l.free()
		ids = append(ids, t.ID())
	}
	if len(ids) > 0 {
		s.tell(signal.TracksRemoved{EndpointID: endpoint, TrackIDs: ids})
	}
}

// removed tells that an endpoint is gone. That alone makes the client forget
// tracks that were never negotiated.
func (s *session) removed(n EndpointRemoved) {
	s.withdraw(n.ID, n.Tracks)
	for _, l := range s.slots {
		if l.leaving && l.track != nil && l.track.Owner() == n.ID {
			l.free()
		}
	}
	s.tell(signal.EndpointRemoved{ID: n.ID})
	if len(n.Tracks) > 0 {
		s.trigger()
	}
}
