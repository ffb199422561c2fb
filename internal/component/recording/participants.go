package recording

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/mediafile"
	"github.com/fjord-media/fjord/internal/component/media/timeline"
	"github.com/fjord-media/fjord/sfu"
)

// returnWait is how long a file stays open for a participant who has no track.
const returnWait = 10 * time.Minute

// participants has one file for each peer and component. A screen share, a second camera and a
// change of codec get another.
type participants struct {
	recording *recording
	webm      bool // the container of a file without video
	// only, if set, takes every track. The selection has one at a time.
	only *mediaFile

	mu    sync.Mutex
	files []*participant
	count int
}

// participant is a file and the tracks that write into it, one of each kind at a time.
type participant struct {
	*mediaFile
	origin string
	screen bool

	// guarded by participants.mu
	writers   map[sfu.Kind]*trackWriter // the newest
	running   int
	idleSince time.Time
}

// trackWriter copies one track into a file.
type trackWriter struct {
	tap  *sfu.Tap // nil when done
	done chan struct{}
}

// takes reports whether a new track continues the file.
func (p *participant) takes(t *sfu.Track) bool {
	if w := p.writers[t.Kind()]; p.origin != t.Owner() || p.screen != t.Screen() || w != nil && w.tap != nil && !w.tap.Finished() {
		return false
	}
	return t.Kind() == sfu.Audio || p.takesCodec(t.Config().Codec)
}

// add starts to record a track.
func (ps *participants) add(ctx context.Context, t *sfu.Track) *sfu.Tap {
	in, gate := ps.recording.seat.Open(t, timeline.Recorded), ps.recording.boundary.newGate(t)
	p, w, previous := ps.assign(t, in.Tap())
	end := func() {
		in.Close()
		close(w.done)
		ps.mu.Lock()
		defer ps.mu.Unlock()
		w.tap, p.running, p.idleSince = nil, p.running-1, time.Now()
	}
	if !ps.recording.start(ctx, "track", func() error {
		defer end()
		if previous != nil {
			<-previous.done // its track has ended, but it may have frames left
		}
		return gate.copy(ctx, in, ps.recording.awaitOpen, func(frame component.Frame) error { return p.mediaFile.add(in, frame) })
	}) {
		end()
	}
	return in.Tap()
}

// assign gives a track a writer in a participant's file. previous is the file's last writer of that kind, or nil.
func (ps *participants) assign(t *sfu.Track, tap *sfu.Tap) (p *participant, w, previous *trackWriter) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	i := slices.IndexFunc(ps.files, func(p *participant) bool { return ps.only != nil || p.takes(t) })
	if i < 0 {
		i, ps.files = len(ps.files), append(ps.files, &participant{mediaFile: ps.newFile(t), origin: t.Owner(), screen: t.Screen(), writers: map[sfu.Kind]*trackWriter{}})
	}
	p, w = ps.files[i], &trackWriter{tap: tap, done: make(chan struct{})}
	previous = p.writers[t.Kind()]
	if ps.only != nil && previous != nil && previous.tap != nil {
		previous.tap.Ended() // a client's former session keeps its tracks for some seconds
	}
	p.writers[t.Kind()], p.running = w, p.running+1
	return p, w, previous
}

// newFile is called with ps.mu held.
func (ps *participants) newFile(t *sfu.Track) *mediaFile {
	if ps.only != nil {
		return ps.only
	}
	ps.count++
	file := newMediaFile(ps.recording, fmt.Sprintf("%s_%d_1", t.Owner(), ps.count), mediafile.Options{WebM: ps.webm})
	if ps.recording.sequence.options.MeetingFile {
		file.person = ps.recording.seat.Name(t.Owner())
		file.stem = personalStem(time.Now(), ps.count, cmp.Or(file.person, t.Owner()), t.Screen())
	}
	return file
}

// flush also closes the files of participants who have not returned.
func (ps *participants) flush() error {
	open, gone := ps.sweep(func(p *participant) bool { return p.running == 0 && time.Since(p.idleSince) >= returnWait })
	for _, p := range gone {
		ps.recording.fail(p.close())
	}
	for _, p := range open {
		ps.recording.fail(p.flush())
	}
	return nil
}

func (ps *participants) sweep(isGone func(*participant) bool) (open, gone []*participant) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, p := range ps.files {
		if isGone(p) {
			gone = append(gone, p)
		} else {
			open = append(open, p)
		}
	}
	ps.files = slices.Clone(open)
	return open, gone
}

// close closes all files, after their writers have ended.
func (ps *participants) close() {
	_, all := ps.sweep(func(*participant) bool { return true })
	for _, p := range all {
		ps.recording.fail(p.close())
	}
}

// personalStem names a file after its participant, and is unique among all parts. It begins with
// the time, because a name such as "upload" would otherwise pass for one of Fjord's own files.
func personalStem(at time.Time, number int, person string, screen bool) string {
	const maxRunes = 40
	words := strings.FieldsFunc(person, func(r rune) bool { return !unicode.In(r, unicode.L, unicode.M, unicode.Nd) })
	name := []rune(cmp.Or(strings.Join(words, "-"), "guest"))
	stem := fmt.Sprintf("%s_%d_%s", at.UTC().Format("20060102-150405"), number, string(name[:min(len(name), maxRunes)]))
	if screen {
		return stem + "_screen"
	}
	return stem
}
