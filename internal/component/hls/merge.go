package hls

import (
	"cmp"
	"path/filepath"
	"slices"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/fjord-media/fjord/internal/component/media/mp4"
)

func byNumber(a, b *segment) int { return a.number - b.number }

// admits returns spool.ErrConflict if the archive uses, or is going to use, a name of some segments for
// other media. That follows a network partition, or two streams of a room id on different nodes.
func (a *archive) admits(list []*segment, own numbers) error {
	have := a.playlists[0].segments
	for _, o := range list {
		i, found := slices.BinarySearchFunc(have, o, byNumber)
		if found && have[i].begun.UnixMilli() != o.begun.UnixMilli() || !found && (o.number >= own.next || o.init >= own.init) {
			return spool.ErrConflict
		}
	}
	return nil
}

// merge lists the segments of an earlier run, whose files are in the directory. Those before first
// are of earlier components, and belong to the room's recording but not to this stream's upload.
func (a *archive) merge(list []*segment, first int, m summary) (err error) {
	for _, p := range a.playlists {
		have := p.segments
		for _, o := range list {
			_, found := slices.BinarySearchFunc(have, o, byNumber)
			if !found && (o.number >= first || filepath.Base(p.path) == spool.MediaName) && (a.current == nil || o.number < a.current.number) {
				p.segments = append(p.segments, o)
			}
		}
		slices.SortFunc(p.segments, byNumber)
		for i, o := range p.segments { // a playlist does not mark its first segment
			o.discontinuity = o.discontinuity || i > 0 && o.init != p.segments[i-1].init
		}
		if m.video != "" {
			p.summary = p.summary.showing(&mp4.Header{Width: m.width, Height: m.height, Codecs: m.video + "," + m.audio})
			p.summary.peak, p.summary.dependent = max(p.summary.peak, m.peak), p.summary.dependent || m.dependent
		}
		err = cmp.Or(err, p.writeIndex(p.summary), p.rewrite(nil)) // its next part lists the current segment again
	}
	if list[len(list)-1].number >= first {
		a.parts++
	}
	return err
}
