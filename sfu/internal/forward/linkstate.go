package forward

import (
	"errors"
	"iter"
	"slices"

	"github.com/fjord-media/fjord/sfu/feedback"
	"github.com/fjord-media/fjord/sfu/internal/bwe"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// Reception is what another node needs to receive the client's packets, except for the keys. It
// crosses as JSON: fields may be added, but not renamed.
type Reception struct {
	FeedbackSSRC uint32
	CNAME        string
	Estimate     int
	EverLimited  bool // by REMB

	TransportNumber, SendTime uint8
	Lines                     []lineState
	Sources                   []sourceState
	// BackupSources are those of backup codecs.
	BackupSources []sourceState `json:",omitzero"`
}

// Sending is where the downlink has stopped. It crosses as JSON, like Reception.
type Sending struct {
	TransportSequence uint32
	Played            Playback
}

// lineState is an upLine with its UpTrack.
type lineState struct {
	Mid, Offered                  string
	Track                         Description
	Published                     bool
	PayloadType, RTXType, REDType uint8
	SSRC, RTX                     uint32
	MidID, RID, RepairedRID       uint8
	Level, Descriptor             uint8
	NACK                          bool
	Epochs                        []uint32
	Stopped                       int // see dynacast
	Variants                      []variantFacts
	OfferedRIDs                   []string `json:",omitzero"` // by variant, if the client has other names for them

	// Backup has no Mid before the client has offered it, and no Track.
	Backup *lineState `json:",omitzero"`
	Needed int32      `json:",omitzero"` // see UpTrack.needed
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

func (u *uplink) restoreSource(line *upLine, from sourceState) {
	now := u.link.Now()
	s := &source{line: line, variant: from.Variant, repair: from.Repair, skipped: from.Skipped, epoch: from.Epoch, heard: now}
	if u.sources[from.SSRC] = s; s.repair {
		return
	}
	s.unwrap = rtp.UnwrapperAt(from.Highest)
	s.reception = feedback.Reception{SSRC: from.SSRC, ClockRate: line.track.config.ClockRate}
	line.track.ssrcs[s.variant].Store(from.SSRC)
	u.order = append(u.order, s)
}

// SaveReception runs on the media goroutine. Before Attach, it may run on the mailbox.
func (l *Link) SaveReception() Reception {
	c := l.up.config.Load()
	state := Reception{
		FeedbackSSRC: l.up.ssrc, CNAME: l.down.cname, Estimate: l.down.bandwidth.estimator.Estimate(), EverLimited: l.up.everLimited,
		TransportNumber: c.transportNumber, SendTime: c.sendTime,
	}
	for mid, line := range c.mids {
		sources := &state.BackupSources
		if !line.track.config.isBackup {
			saved := line.save(mid)
			saved.Backup = c.saveBackup(line.track.backup)
			state.Lines, sources = append(state.Lines, saved), &state.Sources
		}
		for ssrc, from := range l.up.sources {
			if from.line.track == line.track && from.retired == 0 {
				*sources = append(*sources, sourceState{ssrc, mid, from.variant, from.repair, from.skipped, from.epoch, from.unwrap.Highest()})
			}
		}
	}
	return state
}

// saveBackup takes nil for a track without one.
func (c *Inputs) saveBackup(u *UpTrack) *lineState {
	if u == nil {
		return nil
	}
	mid, line := "", &upLine{track: u}
	for m, l := range c.mids {
		if l.track == u {
			mid, line = m, l
		}
	}
	state := line.save(mid)
	state.Track, state.OfferedRIDs, state.Needed = Description{Metadata: RawJSON(nil)}, line.rids, u.needed.Load()
	return &state
}

func (l *upLine) save(mid string) lineState {
	state := lineState{
		Mid: mid, Offered: l.track.offered, Track: describeConfig(l.track.config), PayloadType: l.payloadType, RTXType: l.rtxType, REDType: l.redType,
		SSRC: l.ssrc, RTX: l.rtx, MidID: l.mid, RID: l.rid, RepairedRID: l.rrid, Level: l.level, Descriptor: l.descriptor, NACK: l.nack,
		Epochs: slices.Clone(l.track.epochs), Stopped: l.track.dynacast.stopped,
	}
	if rids := l.track.rids.byVariant; !slices.Equal(rids, l.track.config.RIDs) {
		state.OfferedRIDs = slices.Clone(rids)
	}
	if t := l.track.Track(); t != nil {
		state.Track, state.Published, state.Variants = Describe(t), true, factsOf(t)
	}
	return state
}

// RestoreReception runs before Attach. The client's packets then get the same extended numbers as on
// the other node, so subscribers continue without a keyframe. newTrack makes the tracks that were
// published; the caller announces them, and passes the inputs to Receive after Attach.
func (l *Link) RestoreReception(state Reception, newTrack func(TrackConfig) *Track) (*Inputs, []*UpTrack, error) {
	l.up.ssrc = state.FeedbackSSRC
	l.up.everLimited, l.down.cname, l.down.bandwidth.estimator = state.EverLimited, state.CNAME, bwe.New(state.Estimate)
	c := NewInputs()
	c.transportNumber, c.sendTime = state.TransportNumber, state.SendTime
	var tracks []*UpTrack
	for _, line := range state.Lines {
		if len(line.Track.RIDs) > MaxVariants || len(line.Epochs) != max(1, len(line.Track.RIDs)) {
			return nil, nil, errors.New("a track has too many layers")
		}
		u := l.restoreTrack(line, newTrack)
		tracks = append(tracks, u)
		c.put(line.Mid, line.restore(u))
		if err := c.restoreBackup(u.backup, line.Backup); err != nil {
			return nil, nil, err
		}
	}
	for _, from := range slices.Concat(state.Sources, state.BackupSources) {
		line := c.mids[from.Mid]
		if line == nil || from.Variant < 0 || from.Variant >= len(line.track.ssrcs) {
			return nil, nil, errors.New("an SSRC has no track")
		}
		l.up.restoreSource(line, from)
	}
	l.up.config.Store(c)
	return c, tracks, nil
}

func (s lineState) restore(u *UpTrack) *upLine {
	return &upLine{
		track: u, payloadType: s.PayloadType, rtxType: s.RTXType, redType: s.REDType, ssrc: s.SSRC, rtx: s.RTX,
		mid: s.MidID, rid: s.RID, rrid: s.RepairedRID, level: s.Level, descriptor: s.Descriptor, nack: s.NACK,
	}
}

func (c *Inputs) restoreBackup(u *UpTrack, state *lineState) error {
	if u == nil || state == nil {
		return nil
	}
	if len(state.Epochs) != MaxVariants || len(state.OfferedRIDs) > MaxVariants || state.Needed < 0 || state.Needed > MaxVariants {
		return errors.New("a backup has too many layers")
	}
	u.epochs = state.Epochs
	u.needed.Store(state.Needed)
	if t := u.Track(); t != nil {
		t.takeFacts(state.Variants)
	}
	if state.Mid != "" {
		line := state.restore(u)
		line.rids = state.OfferedRIDs
		c.put(state.Mid, line)
	}
	return nil
}

func (l *Link) restoreTrack(line lineState, newTrack func(TrackConfig) *Track) *UpTrack {
	c := l.node.Config(line.Track)
	c.MutedBy, c.lineage = "", 0
	if c.backup != nil {
		c.backup.lineage = 0
	}
	if len(line.OfferedRIDs) != len(c.RIDs) {
		line.OfferedRIDs = c.RIDs
	}
	u := l.NewUpTrack(line.Offered, c, NewRIDMap(line.OfferedRIDs, c.RIDs, false))
	u.epochs, u.dynacast.stopped = line.Epochs, line.Stopped
	if !line.Published {
		return u
	}
	c = u.config
	c.MutedBy = line.Track.MutedBy
	if line.Descriptor == 0 { // the layers of a dependency descriptor can be read only from a keyframe on
		c.lineage = line.Track.Lineage
	}
	if c.backup != nil && line.Backup != nil && line.Backup.Descriptor == 0 {
		c.backup = new(*c.backup)
		c.backup.lineage = line.Track.Backup.Lineage
	}
	t := newTrack(c)
	t.takeFacts(line.Variants)
	u.SetTrack(t)
	return u
}

// Renumbered lists the saved tracks by offered id, and whether their packets have got another epoch since.
func (l *Link) Renumbered(saved Reception) iter.Seq2[string, bool] {
	return func(yield func(string, bool) bool) {
		mids := l.up.config.Load().mids
		for _, line := range saved.Lines {
			renumbered := false
			if now := mids[line.Mid]; now != nil && now.track.offered == line.Offered {
				renumbered = line.outdatedBy(now.track.Track()) || line.Backup != nil && line.Backup.outdatedBy(now.track.backup.Track())
			}
			if !yield(line.Offered, renumbered) {
				return
			}
		}
	}
}

// outdatedBy reports whether a track, which may be nil, has packets of a later epoch.
func (s lineState) outdatedBy(t *Track) bool {
	return t != nil && slices.ContainsFunc(t.variants, func(v *Variant) bool {
		return v.history.Newest() > 0 && rtp.Epoch(v.history.Newest()) >= s.Epochs[v.index]
	})
}

// Outdate prepares a Reception from a checkpoint. Packets were lost since, and its numbers are old.
func (r *Reception) Outdate() {
	for i := range r.Lines {
		r.Lines[i].Track.Lineage = 0
		if backup := r.Lines[i].Track.Backup; backup != nil {
			backup.Lineage = 0
		}
	}
}

// Resynchronize follows the restoration of an outdated Reception. Both directions then accept the
// sequence numbers that the client is at.
func (l *Link) Resynchronize() {
	l.down.realignment.Store(&realignment{})
	for _, from := range l.up.order {
		from.restart()
	}
}

// SaveSending follows the end of all streams.
func (l *Link) SaveSending() Sending {
	return Sending{TransportSequence: l.down.sequence.Load(), Played: l.meter.sessionTotals()}
}

// RestoreSending comes before the first Subscribe.
func (l *Link) RestoreSending(state Sending) {
	l.meter.continueSession(state.Played)
	t := l.down.transport.Load()
	if t == nil {
		return
	}
	l.down.sequence.Store(state.TransportSequence)
	l.meter.mediaFlows(t)
	if l.options.Adaptive {
		l.listener.Media(RedundancyWanted{On: true}) // as on any new connection
	}
}
