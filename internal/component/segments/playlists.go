package segments

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// A segment is never replaced. Only playlists are, and each names its writer. A run replaces that of an earlier
// egress, and an unfinished one of its own egress whose term is not greater than its own.

// writerTag begins a comment with the component and the term. It is part of the format segments-3.
const writerTag = "#FJORD-WRITER:"

var (
	errSucceeded = errors.New("another run of the egress writes its playlist")
	errTaken     = errors.New("an earlier recording has the playlist's name")
	errCutOff    = errors.New("other nodes do not respond, and the store does not show who has written the playlist")
)

// finding is what the destination has under the key of a playlist.
type finding struct {
	text       []byte // nil: there is none, or it is unreadable
	unreadable bool
	version    string
	begun      int64  // the date of its first segment
	writer     string // "": it names none
	term       int64
}

func (c *catalog) inspect(ctx context.Context, key string) (f finding, err error) {
	f.text, f.version, err = c.upload.Fetch(ctx, key)
	c.isBlind = errors.Is(err, store.ErrUnreadable)
	if c.isBlind || errors.Is(err, fs.ErrNotExist) {
		return finding{unreadable: c.isBlind}, nil
	}

	begun, _ := time.Parse(dateLayout, valueOf(f.text, dateTag)) // the zero time is earlier than any
	f.begun = begun.UnixMilli()
	_, _ = fmt.Sscan(valueOf(f.text, writerTag), &f.writer, &f.term)
	return f, err
}

func (f finding) hasEnded() bool { return bytes.HasSuffix(f.text, []byte(endList)) }

func valueOf(text []byte, tag string) string {
	_, rest, _ := bytes.Cut(text, []byte(tag))
	value, _, _ := bytes.Cut(rest, []byte("\n"))
	return string(value)
}

// isEarlier reports whether a playlist is that of another egress, which has begun before this one.
func (c *catalog) isEarlier(f finding) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	origin := c.state.Zero
	if len(c.list) > 0 {
		origin = min(c.list[0].begun, cmp.Or(origin, c.list[0].begun))
	}
	return f.text != nil && f.writer != c.component && f.begun < origin
}

// isOwn reports whether a playlist is unfinished, and of this run or one before it.
func (c *catalog) isOwn(f finding) bool {
	isThisEgress := f.writer == c.component || (f.writer == "" && !c.isEarlier(f))
	return f.text != nil && isThisEgress && f.term <= c.current().Term && !f.hasEnded()
}

// isIn reports whether the text of a playlist names an entry.
func (n naming) isIn(text []byte, e entry) bool {
	return bytes.Contains(text, []byte("\n"+uriOf(n.segmentName(e))+"\n"))
}

// replace stores a playlist, unless its name belongs to another run or recording.
func (c *catalog) replace(ctx context.Context, key string, text []byte) error {
	st, version := c.current(), c.versions[key]
	keeps := c.KeepExisting && st.Wrote == 0 && !st.Renamed && key == c.Playlist

	mustRead := version == ""
	if !mustRead && (st.Contested || c.wasIdle) { // the store may lack conditions
		present, err := c.upload.Version(ctx, key)
		mustRead = err != nil || present != version
	}

	for isRejected := false; ; isRejected, mustRead = true, true {
		if mustRead {
			found, err := c.inspect(ctx, key)
			switch {
			case err != nil, bytes.Equal(found.text, text):
				return err
			case keeps && (c.isEarlier(found) || found.unreadable):
				return errTaken
			case found.unreadable && isRejected, found.text != nil && !c.isEarlier(found) && !c.isOwn(found):
				return errSucceeded
			case found.unreadable && c.awaitsNodes():
				return errCutOff
			case !found.unreadable:
				version = found.version
			}
		}

		var err error
		c.versions[key], err = c.upload.Send(ctx, store.Object{Key: key, Data: text}, store.Condition{Absent: keeps && version == "", Version: version})
		if err == nil {
			c.change(func(st *egressState) { st.Wrote = time.Now().UnixMilli() })
		}
		if isRejected || !errors.Is(err, store.ErrChanged) {
			return err
		}
	}
}
