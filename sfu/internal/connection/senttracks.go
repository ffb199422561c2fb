package connection

import (
	"slices"
	"strconv"
	"strings"

	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
)

// MaxTracks bounds what one endpoint may publish.
const MaxTracks = 64

const maxTrackID = 1024 // bytes

// sentTracks answers the m-lines of one offer on which the client sends.
type sentTracks struct {
	publisher *Publisher
	offer     jsep.Offer
	offered   map[string]OfferedTrack
	inputs    *forward.Inputs

	fresh         []*publication // that no earlier offer had
	kept          []string       // ids of all accepted tracks
	staying       int            // tracks of earlier offers, which go before new ones
	refusedBefore []string
	open          bool // see OfferedTrack.Open
}

func (p *Publisher) beginOffer(o jsep.Offer, offered map[string]OfferedTrack) *sentTracks {
	s := &sentTracks{publisher: p, offer: o, offered: offered, inputs: forward.NewInputs(), refusedBefore: p.refused}
	p.refused = nil
	for _, l := range o.Lines {
		if !l.Rejected && l.Direction == jsep.SendOnly && p.tracks[offered[l.Mid].ID] != nil {
			s.staying++
		}
	}
	return s
}

// reply is inactive for a track that cannot be taken. The client continues with its other tracks.
func (s *sentTracks) reply(line jsep.Line) jsep.Reply {
	p, id := s.publisher, s.offered[line.Mid].ID
	inactive := jsep.Reply{Direction: jsep.Inactive}
	if s.offered[line.Mid].Open {
		return s.replyOpen(line)
	}
	if s.offered[line.Mid].BackupOf != "" {
		return s.replyBackup(line)
	}
	if id == "" || len(id) > maxTrackID || slices.Contains(s.kept, id) {
		return inactive
	}
	variants, rids := s.layers(line)
	if len(variants) > 0 && !p.config.Simulcast || !forward.StandardRIDs(variants) {
		p.config.Log.Info("track refused", "track_id", id, "rids", line.RIDs)
		return inactive
	}
	c, ok := s.codec(id, line)
	if !ok {
		return inactive
	}
	u := p.tracks[id]
	if u == nil && s.staying+len(s.fresh) >= MaxTracks {
		s.refuse(id, "the peer has too many", "limit", MaxTracks)
		return inactive
	}
	if u == nil {
		u = s.add(s.offered[line.Mid], forward.TrackConfig{
			Kind: forward.Kind(line.Kind), Codec: c.Name, ClockRate: c.ClockRate, FMTP: c.FMTP, RIDs: variants,
		}, rids)
	}
	if u.Config().Encrypted { // browsers would encrypt the RED headers too
		if c.AudioNACK() {
			c.Feedback = append(slices.Clip(c.Feedback), "nack")
		}
		c.RED = 0
	}
	s.kept = append(s.kept, id)
	s.inputs.Add(u.UpTrack, line, c, s.offer.Dependency(line, c))
	return jsep.Reply{Direction: jsep.RecvOnly, Codec: c, RIDs: line.RIDs, PreferRED: p.config.Adaptive}
}

// replyOpen lists the codecs that the room takes, in the client's order.
func (s *sentTracks) replyOpen(line jsep.Line) jsep.Reply {
	line.Codecs = slices.DeleteFunc(slices.Clone(line.Codecs), func(c jsep.Codec) bool {
		_, err := jsep.ChooseInOrder(jsep.Line{Kind: line.Kind, Codecs: []jsep.Codec{c}}, s.publisher.config.VideoCodec)
		return err != nil
	})
	if len(line.Codecs) == 0 {
		return jsep.Reply{Direction: jsep.Inactive}
	}
	s.open = true
	s.inputs.Watch(line)
	return jsep.Reply{Direction: jsep.RecvOnly, Codec: line.Codecs[0], Others: line.Codecs[1:], RIDs: line.RIDs}
}

// layers names the variants of an m-line.
func (s *sentTracks) layers(line jsep.Line) (variants []string, rids forward.RIDMap) {
	if named := s.offered[line.Mid].Variants; named != nil {
		taken := slices.DeleteFunc(slices.Clone(line.RIDs), func(rid string) bool { return named[rid] == "" })
		for _, rid := range taken {
			variants = append(variants, named[rid])
		}
		return variants, forward.NewRIDMap(taken, variants, false)
	}
	names, guessed := line.RIDs, s.publisher.config.ForeignRIDs && !forward.StandardRIDs(line.RIDs)
	if guessed {
		names = jsep.RankRIDs(line)
	}
	variants = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "" && guessed })
	return variants, forward.NewRIDMap(line.RIDs, names, guessed)
}

func (s *sentTracks) codec(id string, line jsep.Line) (c jsep.Codec, ok bool) {
	config, choose := s.publisher.config, jsep.Choose
	if config.CodecsInOrder {
		choose = jsep.ChooseInOrder
	}
	offered, preferred := s.offered[line.Mid], line
	preferred.Codecs = slices.DeleteFunc(slices.Clone(line.Codecs), func(c jsep.Codec) bool {
		return !strings.EqualFold(c.Name, offered.Codec) && strconv.Itoa(int(c.PayloadType)) != offered.Codec
	})
	c, err := choose(preferred, config.VideoCodec)
	if err != nil {
		c, err = choose(line, config.VideoCodec)
	}
	if c.FMTP += offered.Parameters; offered.NoRED {
		c.RED = 0
	}
	if err != nil {
		s.refuse(id, "the client offers no codec that the room takes", "kind", line.Kind, "room_codec", config.VideoCodec, "offered", codecNames(line.Codecs))
		return c, false
	}
	if len(line.RIDs) > 0 && offered.Variants == nil && !jsep.CanSimulcast(c) {
		config.Log.Info("no simulcast with this codec", "track_id", id, "codec", c.Name)
		return c, false
	}
	return c, true
}

// refuse logs a track once, although each offer repeats it.
func (s *sentTracks) refuse(id, reason string, fields ...any) {
	s.publisher.refused = append(s.publisher.refused, id)
	if !slices.Contains(s.refusedBefore, id) {
		s.publisher.config.Log.Warn("track refused: "+reason, append([]any{"track_id", id}, fields...)...)
	}
}

func (s *sentTracks) add(offered OfferedTrack, c forward.TrackConfig, rids forward.RIDMap) *publication {
	p := s.publisher
	c.Metadata, _ = p.takeMetadata(offered.ID, offered.Metadata, p.config.Owner.TakeMetadata)
	c.ID, c.Source, c.Bitrates = offered.ID, offered.Source, offered.Bitrates
	c.Encrypted = offered.Encrypted
	u := &publication{metadata: c.Metadata, audience: offered.Audience, mutedByPeer: offered.Muted}
	if former, ok := p.takeFormer(c.TrackInfo, s.offered); ok {
		c.ID, u.exempt = former.ID, former.MutedBy != forward.MutedByServer
	}
	u.UpTrack = p.link.NewUpTrack(offered.ID, withBackup(c, offered.Backup), rids)
	s.fresh = append(s.fresh, u)
	return u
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
