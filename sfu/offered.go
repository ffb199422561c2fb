package sfu

import (
	"maps"
	"slices"

	"github.com/fjord-media/fjord/sfu/jsep"
	"github.com/fjord-media/fjord/sfu/signal"
	"github.com/fjord-media/fjord/sfu/transport"
)

// offered answers an offer. An error crashes the peer.
func (s *session) offered(e signal.SDPOffer) error {
	n := &s.negotiation
	if s.peer.options.OneOffer != nil && n.version > 0 {
		return s.restartICE(e)
	}
	if n.state == idle || n.state == moving || s.transport == nil {
		s.log.Debug("unsolicited offer")
		return nil
	}
	o, err := jsep.ParseOffer(e.SDP)
	if err != nil {
		s.peer.room.engine.failures.negotiations.add(causeInvalidOffer) // the crash is logged
		return err
	}
	o.Passive = o.Passive || s.dtlsClient
	s.cost.measure(o, e.SDP)
	s.checkpointing.possible = isLibWebRTC(e.SDP)
	if isFFmpeg(e.SDP) {
		s.transport.QuietAfterHandshake()
	}
	a := &answering{session: s, offer: o, event: e, mids: map[string]string{}, config: s.up.next()}
	a.replies()
	s.refused = a.refused
	if n.crossed { // an SDK lists the metadata of a track even if it came too late for an m-line
		n.crossed, n.again = false, n.again || len(a.fresh) != 1 || len(e.Metadata) > 1
	}
	if s.holdsOffer(a) {
		return nil
	}
	local, err := s.localFor(remoteOf(o))
	if err != nil {
		return err
	}
	s.up.use(a.config)
	n.version++
	if n.version == 1 {
		s.watchFirst()
	}
	n.state, n.generation = answered, local.Generation
	s.arm()
	n.answeredAt = n.since
	s.tellAnswer(a, local)
	switch {
	case s.peer.options.OneOffer != nil && len(a.kept) < len(e.MidTracks): // it is refused as a whole
	case s == s.peer.successor:
		s.unpublished = a
	default:
		s.publish(a)
	}
	s.afterAnswer()
	return nil
}

func (s *session) tellAnswer(a *answering, local transport.Local) {
	s.tell(signal.SDPAnswer{Type: "answer", MidTracks: a.mids, Offer: a.event.Number, SDP: jsep.Answer(a.offer, jsep.Local{
		Fragment: local.Fragment, Password: local.Password, Fingerprint: local.Fingerprint, Candidate: local.Candidate,
		Session: s.number, Version: s.negotiation.version, Compact: s.peer.options.OneOffer == nil,
	}, a.lines)})
	s.tell(signal.ServerCandidate{Candidate: local.Candidate})
}

func remoteOf(o jsep.Offer) transport.Remote {
	return transport.Remote{Fragment: o.Fragment, Password: o.Password, Fingerprint: o.Fingerprint, Passive: o.Passive}
}

// localFor gives an answer its ICE credentials. A client with Fjord's extensions keeps them unless
// it restarts ICE; of the others only a new path shows that they have applied an answer.
func (s *session) localFor(remote transport.Remote) (local transport.Local, err error) {
	n := &s.negotiation
	if !s.extended || n.version == 0 || remote != n.remote {
		n.remote = remote
		if n.local, err = s.transport.Answer(remote); err == nil && s.hasStandbys {
			n.local = n.local.WithPriority(standbyPriority + n.version)
		}
	}
	return n.local, err
}

// afterAnswer tells of tracks that were gone before the client had them in its
// map, which it now has, and of those that waited for a place.
func (s *session) afterAnswer() {
	gone := map[string][]string{}
	for _, l := range s.slots {
		if !l.leaving || l.track == nil || !l.mapped {
			continue
		}
		gone[l.track.Owner()] = append(gone[l.track.Owner()], l.track.ID())
		l.free()
	}
	for endpoint, ids := range gone {
		s.negotiation.again = true
		s.tell(signal.TracksRemoved{EndpointID: endpoint, TrackIDs: ids})
	}
	s.admitWaiting()
}

// answering is an offer while it is answered.
type answering struct {
	session *session
	offer   jsep.Offer
	event   signal.SDPOffer
	lines   []jsep.Reply
	mids    map[string]string // mid → track id, of both directions
	config  *uplinkConfig
	fresh   []*upTrack // to be published
	kept    []string   // ids of tracks that the client still publishes
	refused []string   // ids of those that have no codec for the room, or exceed maxTracks
	staying int        // m-lines with tracks of earlier offers, which go before new ones
}

// replies decides about every m-line.
func (a *answering) replies() {
	for _, l := range a.offer.Lines {
		if !l.Rejected && l.Direction == jsep.SendOnly && a.session.published[a.event.MidTracks[l.Mid]] != nil {
			a.staying++
		}
	}
	for _, l := range a.offer.Lines {
		reply := jsep.Reply{Direction: jsep.Inactive}
		switch {
		case l.Rejected || (l.Kind != string(Audio) && l.Kind != string(Video)):
		case l.Direction == jsep.RecvOnly:
			reply = a.outgoing(l)
		case l.Direction == jsep.SendOnly:
			reply = a.incoming(l)
		}
		a.lines = append(a.lines, reply)
	}
	for _, l := range a.session.slots {
		if l.track == nil && l.mid != "" {
			l.idle = true // what just was answered is inactive
		}
	}
}

// outgoing answers an m-line on which the client receives.
func (a *answering) outgoing(line jsep.Line) jsep.Reply {
	l := a.slot(line)
	if p := a.session.pool; p != nil && l != nil {
		return p.reply(a.offer, line, l)
	}
	if l == nil || l.track == nil {
		return jsep.Reply{Direction: jsep.Inactive}
	}
	a.mids[line.Mid] = l.track.ID()
	l.mapped = true
	c, ok := jsep.Match(line, jsep.Codec{Name: l.track.config.Codec, ClockRate: l.track.config.ClockRate, FMTP: l.track.config.FMTP})
	if !ok && !l.leaving && !l.unsupported {
		l.unsupported = true
		a.session.reportUnsupported(l.track)
	}
	if l.leaving || !ok {
		l.sending = false
		return jsep.Reply{Direction: jsep.Inactive}
	}
	l.sending = true
	l.codec = outCodec{
		name: c.Name, payloadType: c.PayloadType, rtx: c.RTX, clockRate: c.ClockRate, transportID: line.Extensions[jsep.ExtTransport],
		red: c.RED, nack: slices.Contains(c.Feedback, "nack"), descriptorID: a.offer.Dependency(line, c),
	}
	if l.codec.transportID > 14 { // only one-byte headers are written
		l.codec.transportID = 0
	}
	reply := jsep.Reply{
		Direction: jsep.SendOnly, Codec: c, Stream: l.stream, Track: l.stream, SSRC: l.ssrc, CNAME: a.session.down.cname,
	}
	if c.RTX != 0 {
		reply.RTX = l.rtx
	}
	return reply
}

// reportUnsupported says why a subscriber does not get a track.
func (s *session) reportUnsupported(t *Track) {
	s.log.Warn("track not forwarded: the subscriber does not support its codec", "track_id", t.ID(), "codec", t.config.Codec)
	s.tellExtension(signal.TrackUnsupported{EndpointID: t.Owner(), TrackID: t.ID(), Kind: string(t.Kind()), Codec: t.config.Codec})
}

// slot finds the slot of an m-line: that which had it before, or the first one
// that has none.
func (a *answering) slot(line jsep.Line) *slot {
	for _, l := range a.session.slots {
		if l.mid == line.Mid {
			return l
		}
	}
	for _, l := range a.session.slots {
		if l.mid == "" && l.counted && string(l.kind) == line.Kind {
			l.mid = line.Mid
			return l
		}
	}
	return nil
}

// incoming answers an m-line on which the client sends. What cannot be taken is
// inactive, and the client goes on with all else.
func (a *answering) incoming(line jsep.Line) jsep.Reply {
	id := a.event.MidTracks[line.Mid]
	inactive := jsep.Reply{Direction: jsep.Inactive}
	if id == "" || len(id) > 1024 || slices.Contains(a.kept, id) {
		return inactive
	}
	names, guessed := line.RIDs, false
	if a.session.peer.options.OneOffer != nil && !standardRIDs(names) {
		names, guessed = jsep.RankRIDs(line), true
	}
	variants := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "" && guessed })
	if len(variants) > 0 && !a.session.peer.options.Simulcast || !standardRIDs(variants) {
		a.session.log.Info("track refused", "track_id", id, "rids", line.RIDs)
		return inactive
	}
	choose := jsep.Choose
	if a.session.peer.options.OneOffer != nil {
		choose = jsep.ChooseInOrder
	}
	c, err := choose(line, a.session.peer.room.codec)
	if err != nil {
		a.refused = append(a.refused, id)
		if !slices.Contains(a.session.refused, id) { // each offer repeats it
			a.session.log.Warn("track refused: the client offers no codec that the room takes",
				"track_id", id, "kind", line.Kind, "room_codec", a.session.peer.room.codec, "offered", codecNames(line.Codecs))
		}
		return inactive
	}
	if len(line.RIDs) > 0 && !jsep.CanSimulcast(c) {
		a.session.log.Info("no simulcast with this codec", "track_id", id, "codec", c.Name)
		return inactive
	}
	u := a.session.published[id]
	if u == nil && a.staying+len(a.fresh) >= maxTracks {
		a.refused = append(a.refused, id)
		if !slices.Contains(a.session.refused, id) {
			a.session.log.Warn("track refused: the peer has too many", "track_id", id, "limit", maxTracks)
		}
		return inactive
	}
	if u == nil {
		metadata, _ := a.session.newMetadata(id, a.event.Metadata[id])
		info := TrackInfo{ID: id, Kind: Kind(line.Kind), Codec: c.Name, Metadata: metadata, Source: a.event.Sources[id]}
		var unmuted bool
		if a.session.peer.options.OneOffer == nil {
			info.ID, unmuted = a.session.publicID(info, a.event.MidTracks)
		}
		u = newUpTrack(a.session, TrackConfig{
			TrackInfo: info, ClockRate: c.ClockRate, FMTP: c.FMTP, RIDs: variants, Bitrates: a.event.Bitrates[id],
		})
		u.rids = newRIDMap(line.RIDs, names, guessed)
		u.offered, u.mutedByPeer, u.exempt = id, a.event.Muted[id], unmuted
		a.fresh = append(a.fresh, u)
	}
	a.kept = append(a.kept, id)
	a.mids[line.Mid] = id
	a.config.add(u, line, c).descriptor = a.offer.Dependency(line, c)
	return jsep.Reply{Direction: jsep.RecvOnly, Codec: c, RIDs: line.RIDs, PreferRED: a.session.adaptive}
}

// codecNames lists codecs for the log, each once.
func codecNames(codecs []jsep.Codec) (list []string) {
	for _, c := range codecs {
		if !slices.Contains(list, c.Name) && len(list) < 10 {
			list = append(list, c.Name)
		}
	}
	return list
}

// publish tells the room what the offer changed.
func (s *session) publish(a *answering) {
	maps.DeleteFunc(s.weights, func(id string, _ int) bool { return !slices.Contains(a.kept, id) })
	var gone []string
	for id, u := range s.published {
		if !slices.Contains(a.kept, id) {
			gone = append(gone, u.config.ID)
			delete(s.published, id)
		}
	}
	if len(gone) > 0 {
		s.member.Unpublish(gone...)
	}
	for _, u := range a.fresh {
		s.published[u.offered] = u
	}
	var offered []*upTrack
	for _, id := range a.kept {
		offered = append(offered, s.published[id])
	}
	s.enforce(offered)
}
