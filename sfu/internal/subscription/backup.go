package subscription

import (
	"slices"
	"strings"

	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
)

// A slot always names a main track. Its negotiated codec says whether the client gets that track's backup.

// source is the track whose packets the slot sends.
func (l *slot) source() *forward.Track {
	if backup := l.track.Backup(); backup != nil && strings.EqualFold(l.format.Name, backup.Config().Codec) {
		return backup
	}
	return l.track
}

// decodes reports whether the client can decode a track, or its backup, with the slot's current codec.
func (l *slot) decodes(t *forward.Track) bool {
	return slices.ContainsFunc(forward.WithBackups(t), func(t *forward.Track) bool { return jsep.Continues(codecOf(l.source()), codecOf(t)) })
}

// match keeps the slot's codec if the m-line has it, because the server's own offers list every codec again.
// Otherwise it stops the stream, which the other codec then continues.
func (l *slot) match(line jsep.Line) (c jsep.Codec, ok bool) {
	if c, ok = jsep.Match(line, codecOf(l.source())); ok {
		return c, true
	}
	if c, ok = matchTrack(line, l.track); ok {
		l.stop()
	}
	return c, ok
}

// matchTrack finds the codec for a track, or else for its backup.
func matchTrack(line jsep.Line, t *forward.Track) (c jsep.Codec, ok bool) {
	if c, ok = jsep.Match(line, codecOf(t)); ok || t.Backup() == nil {
		return c, ok
	}
	return jsep.Match(line, codecOf(t.Backup()))
}

// describe gives the slot's track the codec that the client has negotiated. A node that lacks the backup
// then negotiates again, instead of sending the main codec under the backup's payload type.
func (l *slot) describe() forward.Description {
	d, source := forward.Describe(l.track), l.source().Config()
	if l.source() != l.track {
		d.Codec, d.FMTP, d.Backup = source.Codec, source.FMTP, nil
	}
	return d
}
