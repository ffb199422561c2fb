package connection

import (
	"slices"
	"strings"

	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
)

// withBackup gives a new track the backup that its client has named, unless that has the track's own codec.
// Subscribers negotiate it before the client offers it, so it has the codec's most common parameters.
func withBackup(c forward.TrackConfig, name string) forward.TrackConfig {
	codecs := offeredCodecs()[c.Kind]
	at := slices.IndexFunc(codecs, func(o jsep.Codec) bool { return strings.EqualFold(o.Name, name) })
	if at < 0 || strings.EqualFold(name, c.Codec) {
		return c
	}
	return forward.WithBackup(c, forward.TrackConfig{Codec: codecs[at].Name, ClockRate: codecs[at].ClockRate, FMTP: codecs[at].FMTP})
}

// replyBackup is inactive unless the offer also has the track.
func (s *sentTracks) replyBackup(line jsep.Line) jsep.Reply {
	offered := s.offered[line.Mid]
	u, inactive := s.publisher.tracks[offered.BackupOf], jsep.Reply{Direction: jsep.Inactive}
	if at := slices.IndexFunc(s.fresh, func(u *publication) bool { return u.Offered() == offered.BackupOf }); at >= 0 {
		u = s.fresh[at]
	}
	if u == nil || u.Backup() == nil || !slices.ContainsFunc(s.offer.Lines, func(l jsep.Line) bool { return s.offered[l.Mid].ID == offered.BackupOf }) {
		return inactive
	}
	config, usable := u.Backup().Config(), line
	usable.Codecs = slices.DeleteFunc(slices.Clone(line.Codecs), func(c jsep.Codec) bool {
		return !jsep.Continues(jsep.Codec{Name: config.Codec, ClockRate: config.ClockRate, FMTP: config.FMTP}, c)
	})
	c, err := jsep.ChooseInOrder(usable, s.publisher.config.VideoCodec)
	if err != nil {
		s.refuse(offered.BackupOf, "the m-line of its backup lacks the codec", "codec", config.Codec, "offered", codecNames(line.Codecs))
		return inactive
	}
	s.inputs.AddBackup(u.Backup(), line, c, s.offer.Dependency(line, c), offered.Variants)
	return jsep.Reply{Direction: jsep.RecvOnly, Codec: c, RIDs: line.RIDs}
}

// BackupWanted is the highest layer of a track's backup that a subscriber needs; "": none.
func (p *Publisher) BackupWanted(id string) string {
	if u := p.tracks[id]; u != nil {
		return u.BackupWanted()
	}
	return ""
}
