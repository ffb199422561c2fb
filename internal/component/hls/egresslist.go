package hls

import (
	"fmt"
	"slices"
	"time"
)

// liveWindow is the number of segments in a live playlist, as in LiveKit's. Short ones around a move add to it.
const liveWindow = 5

// entry is a complete segment of an egress.
type entry struct {
	number   int
	init     int   // the number of the first segment with its init segment
	begun    int64 // Unix milliseconds
	duration int64 // milliseconds
	stored   bool  // at the destination
	// skipped says that the playlists have continued without it. If it is stored later, only the final one has
	// it, because players count the entries of a playlist that grows.
	skipped bool
}

func (e entry) end() int64 { return e.begun + e.duration }

func (e entry) waits() bool { return !e.stored && !e.skipped }

func (e entry) continues(previous entry) bool {
	return e.number == previous.number+1 && e.init == previous.init
}

// entries are sorted by their numbers.
type entries []entry

func (list entries) find(number int) (int, bool) {
	return slices.BinarySearchFunc(list, number, func(e entry, number int) int { return e.number - number })
}

// listed are the entries of the playlists of a running egress. They end before the first that waits.
func (list entries) listed() entries {
	if i := slices.IndexFunc(list, entry.waits); i >= 0 {
		list = list[:i]
	}
	return list.only(func(e entry) bool { return !e.skipped })
}

func (list entries) only(keep func(entry) bool) entries {
	return slices.DeleteFunc(slices.Clone(list), func(e entry) bool { return !keep(e) })
}

func (list entries) duration() (sum time.Duration) {
	for _, e := range list {
		sum += time.Duration(e.duration) * time.Millisecond
	}
	return sum
}

// fullText is the playlist with all of some entries.
func (l layout) fullText(list entries, ended bool) []byte {
	b := fmt.Appendf(nil, "#EXTM3U\n#EXT-X-VERSION:7\n#EXT-X-PLAYLIST-TYPE:EVENT\n#EXT-X-TARGETDURATION:%d\n#EXT-X-MEDIA-SEQUENCE:0\n", l.Seconds)
	return l.appendEntries(b, list, ended)
}

// liveText is the playlist with the last of some entries. Their media sequence numbers are their own
// numbers, so that a player never finds two segments under one, whatever a crashed run has published.
func (l layout) liveText(list entries, ended bool) []byte {
	first := len(list) - 1
	isTooShort := func() bool { return len(list)-first < liveWindow || list[first:].duration() < 3*l.duration() } // RFC 8216 §6.2.2
	for first > 0 && list[first-1].number == list[first].number-1 && isTooShort() {
		first--
	}

	discontinuities := 0
	for i := 1; i <= first; i++ {
		if !list[i].continues(list[i-1]) {
			discontinuities++
		}
	}

	b := fmt.Appendf(nil, "#EXTM3U\n#EXT-X-VERSION:7\n#EXT-X-TARGETDURATION:%d\n#EXT-X-MEDIA-SEQUENCE:%d\n#EXT-X-DISCONTINUITY-SEQUENCE:%d\n",
		l.Seconds, list[first].number, discontinuities)
	return l.appendEntries(b, list[first:], ended)
}

func (l layout) appendEntries(b []byte, list entries, ended bool) []byte {
	for i, e := range list {
		if i > 0 && !e.continues(list[i-1]) {
			b = append(b, "#EXT-X-DISCONTINUITY\n"...)
		}
		if i == 0 || e.init != list[i-1].init {
			b = fmt.Appendf(b, "#EXT-X-MAP:URI=\"%s\"\n", uriOf(l.initName(e)))
		}
		b = time.UnixMilli(e.begun).UTC().AppendFormat(append(b, "#EXT-X-PROGRAM-DATE-TIME:"...), "2006-01-02T15:04:05.000Z")
		b = fmt.Appendf(b, "\n#EXTINF:%d.%03d,\n%s\n", e.duration/1000, e.duration%1000, uriOf(l.segmentName(e)))
	}
	if ended {
		b = append(b, endList...)
	}
	return b
}
