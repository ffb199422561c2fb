package sfu

import (
	"errors"
	"slices"

	"github.com/fjord-media/fjord/sfu/bwe"
	"github.com/fjord-media/fjord/sfu/feedback"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// snapshot is what the target of a move needs to receive the client's packets, but for the keys.
// It crosses as JSON: fields may be added, but not renamed.
type snapshot struct {
	Simulcast, Extended, Adaptive, Resumes, HasStandbys bool
	Version                                             int
	Remote                                              *transport.Remote `json:",omitzero"` // nil: the client has no media connection
	Inherited                                           transport.Inherited
	FeedbackSSRC                                        uint32
	CNAME                                               string
	Estimate                                            int
	EverLimited                                         bool // by REMB
	TakesNewKeys                                        bool // see isLibWebRTC

	TransportNumber, SendTime uint8
	Lines                     []lineState
	Sources                   []sourceState
}

// lineState is an upLine with its upTrack.
type lineState struct {
	Mid, Offered                  string
	Track                         remoteTrack
	Published                     bool
	PayloadType, RTXType, REDType uint8
	SSRC, RTX                     uint32
	MidID, RID, RepairedRID       uint8
	Level, Descriptor             uint8
	NACK                          bool
	Epochs                        []uint32
	Stopped                       int // see dynacast
	Variants                      []variantFacts
}

// sourceState names an SSRC, because browsers stop sending its mid and rid once it is acknowledged.
type sourceState struct {
	SSRC            uint32
	Mid             string
	Variant         int
	Repair, Skipped bool
	Epoch           uint32
	Highest         uint64
}

// snapshot is the part of it that the mailbox knows. addReception completes it.
func (s *session) snapshot() *snapshot {
	return &snapshot{
		Simulcast: s.peer.options.Simulcast, Extended: s.extended, Adaptive: s.adaptive, Resumes: s.resumes, HasStandbys: s.hasStandbys,
		Version: s.negotiation.version, FeedbackSSRC: s.up.ssrc, CNAME: s.down.cname, Estimate: firstEstimate,
		TakesNewKeys: s.checkpointing.possible,
	}
}

// addReception runs on the media goroutine, and returns the keys.
func (s *session) addReception(state *snapshot) (keys []byte) {
	c := s.up.config.Load()
	keys, state.Inherited = s.up.transport.Load().Export()
	state.Estimate, state.EverLimited = s.down.bandwidth.estimator.Estimate(), s.up.everLimited
	state.TransportNumber, state.SendTime = c.transportNumber, c.sendTime
	for mid, l := range c.mids {
		line := lineState{
			Mid: mid, Offered: l.track.offered, Track: describeConfig(l.track.config), PayloadType: l.payloadType, RTXType: l.rtxType, REDType: l.redType,
			SSRC: l.ssrc, RTX: l.rtx, MidID: l.mid, RID: l.rid, RepairedRID: l.rrid, Level: l.level, Descriptor: l.descriptor, NACK: l.nack,
			Epochs: slices.Clone(l.track.epochs), Stopped: l.track.dynacast.stopped,
		}
		if t := l.track.track.Load(); t != nil {
			line.Track, line.Published, line.Variants = describeTrack(t), true, factsOf(t)
		}
		state.Lines = append(state.Lines, line)
		for ssrc, from := range s.up.sources {
			if from.line.track == l.track && from.retired == 0 {
				state.Sources = append(state.Sources, sourceState{ssrc, mid, from.variant, from.repair, from.skipped, from.epoch, from.unwrap.Highest()})
			}
		}
	}
	return keys
}

// restore runs before the media goroutine exists. The client's packets get the same extended numbers
// as on the other node, so subscribers go on without a keyframe.
func (s *session) restore(state *snapshot, keys []byte) error {
	if s.restoreOptions(state); state.Remote == nil {
		return nil
	}
	s.dtlsClient = state.Remote.Passive
	if err := s.restoreReception(state); err != nil {
		return err
	}
	if err := s.transport.Import(keys, state.Inherited); err != nil {
		return err
	}
	_, err := s.localFor(*state.Remote)
	return err
}

func (s *session) restoreOptions(state *snapshot) {
	s.checkpointing.possible = state.TakesNewKeys
	s.peer.options.Simulcast, s.extended, s.adaptive, s.resumes = state.Simulcast, state.Extended, state.Adaptive, state.Resumes
	s.hasStandbys, s.negotiation.version = state.HasStandbys, state.Version
	s.peer.resumption.possible.Store(s.resumes)
	s.up.setSSRC(state.FeedbackSSRC)
	s.up.everLimited, s.down.cname, s.down.bandwidth.estimator = state.EverLimited, state.CNAME, bwe.New(state.Estimate)
}

// restoreReception opens the transport.
func (s *session) restoreReception(state *snapshot) error {
	c := s.up.next()
	c.transportNumber, c.sendTime = state.TransportNumber, state.SendTime
	for _, l := range state.Lines {
		if len(l.Track.RIDs) > maxVariants || len(l.Epochs) != max(1, len(l.Track.RIDs)) {
			return errors.New("a track has too many layers")
		}
		c.put(l.Mid, &upLine{
			track: s.restoreTrack(l), payloadType: l.PayloadType, rtxType: l.RTXType, redType: l.REDType, ssrc: l.SSRC, rtx: l.RTX,
			mid: l.MidID, rid: l.RID, rrid: l.RepairedRID, level: l.Level, descriptor: l.Descriptor, nack: l.NACK,
		})
	}
	for _, from := range state.Sources {
		line := c.mids[from.Mid]
		if line == nil || from.Variant < 0 || from.Variant >= len(line.track.ssrcs) {
			return errors.New("an SSRC has no track")
		}
		s.up.restoreSource(line, from)
	}
	s.up.config.Store(c)
	if err := s.open(); err != nil {
		return err
	}
	s.up.use(c)
	return nil
}

func (s *session) restoreTrack(l lineState) *upTrack {
	room := s.peer.room
	c := room.engine.configOf(l.Track)
	c.MutedBy, c.lineage = "", 0
	u := newUpTrack(s, c)
	u.offered, u.rids, u.epochs, u.dynacast.stopped = l.Offered, newRIDMap(c.RIDs, c.RIDs, false), l.Epochs, l.Stopped
	s.published[u.offered] = u
	if !l.Published {
		return u
	}
	c = u.config
	// The layers of a dependency descriptor can be read only from a keyframe on.
	if c.MutedBy = l.Track.MutedBy; l.Descriptor == 0 {
		c.lineage = l.Track.Lineage
	}
	t := room.newTrack(s.peer.id, c, false)
	t.takeFacts(l.Variants)
	u.track.Store(t)
	return u
}

func (u *uplink) restoreSource(line *upLine, from sourceState) {
	now := u.session.peer.room.engine.socket.Now()
	s := &source{line: line, variant: from.Variant, repair: from.Repair, skipped: from.Skipped, epoch: from.Epoch, heard: now}
	if u.sources[from.SSRC] = s; s.repair {
		return
	}
	s.unwrap = rtp.UnwrapperAt(from.Highest)
	s.reception = feedback.Reception{SSRC: from.SSRC, ClockRate: line.track.config.ClockRate}
	line.track.ssrcs[s.variant].Store(from.SSRC)
	u.order = append(u.order, s)
}
