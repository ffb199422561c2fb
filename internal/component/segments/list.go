package segments

import (
	"fmt"
	"slices"
	"time"
)

// liveWindow is the number of segments in a live playlist, as in LiveKit's. Short ones around a move add to it.
const liveWindow = 5

const endList = "#EXT-X-ENDLIST\n"

const dateTag, dateLayout = "#EXT-X-PROGRAM-DATE-TIME:", "2006-01-02T15:04:05.000Z"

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
	filler  bool // it has silence and a held frame, and is made when it is stored
	apart   bool // it is stored under the second prefix, see naming
	skew    skew
}

// skew is by how many milliseconds the timestamps of an entry are later than its dates, at least at its start and
// at most at its end. They differ because dates are rounded, and because a run makes room for the audio before it.
type skew struct{ start, end int64 }

func (e entry) end() int64 { return e.begun + e.duration }

// from and until enclose the timestamps of an entry, as dates. Its last unit of audio begins before until, but may last longer.
func (e entry) from() int64  { return e.begun + e.skew.start }
func (e entry) until() int64 { return e.end() + e.skew.end }

// stamped gives an entry other timestamps. Its dates stay.
func (e entry) stamped(from, until int64) entry {
	e.skew = skew{from - e.begun, until - e.end()}
	return e
}

func (e entry) waits() bool { return !e.stored && !e.skipped }

func (e entry) isStored() bool { return e.stored }

func (e entry) continues(previous entry) bool {
	return e.begun == previous.end() && e.init == previous.init && e.apart == previous.apart
}

// entries are in the order of their times.
type entries []entry

// find returns nil if no entry has the number.
func (list entries) find(number int) *entry {
	for i := len(list) - 1; i >= 0; i-- { // the wanted ones are recent
		if list[i].number == number {
			return &list[i]
		}
	}
	return nil
}

// last is the zero value without an entry.
func (list entries) last() entry {
	if len(list) == 0 {
		return entry{}
	}
	return list[len(list)-1]
}

func (list entries) end() int64 { return list.last().end() }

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

// header has the version that EXT-X-MAP needs, or else the one that every player knows.
func (n naming) header() []byte {
	if n.Transport {
		return []byte("#EXTM3U\n#EXT-X-VERSION:3\n" + n.writer)
	}
	return []byte("#EXTM3U\n#EXT-X-VERSION:7\n" + n.writer)
}

// fullText is the playlist with all of some entries.
func (n naming) fullText(list entries, ended bool) []byte {
	b := fmt.Appendf(n.header(), "#EXT-X-PLAYLIST-TYPE:EVENT\n#EXT-X-TARGETDURATION:%d\n#EXT-X-MEDIA-SEQUENCE:0\n", n.Seconds)
	return n.appendEntries(b, list, ended)
}

// liveText is the playlist with the last of some entries. Their media sequence numbers are their positions
// after so many omitted ones, because players stall or stop at a jump.
func (n naming) liveText(list entries, omitted int, ended bool) []byte {
	first := len(list) - 1
	isTooShort := func() bool { return len(list)-first < liveWindow || list[first:].duration() < 3*n.duration() } // RFC 8216 §6.2.2
	for first > 0 && isTooShort() {
		first--
	}

	discontinuities := 0
	for i := 1; i <= first; i++ {
		if !list[i].continues(list[i-1]) {
			discontinuities++
		}
	}

	b := fmt.Appendf(n.header(), "#EXT-X-TARGETDURATION:%d\n#EXT-X-MEDIA-SEQUENCE:%d\n#EXT-X-DISCONTINUITY-SEQUENCE:%d\n", n.Seconds, omitted+first, discontinuities)
	return n.appendEntries(b, list[first:], ended)
}

func (n naming) appendEntries(b []byte, list entries, ended bool) []byte {
	for i, e := range list {
		if i > 0 && !e.continues(list[i-1]) {
			b = append(b, "#EXT-X-DISCONTINUITY\n"...)
		}
		if needsMap := i == 0 || e.init != list[i-1].init || e.apart != list[i-1].apart; needsMap && !n.Transport {
			b = fmt.Appendf(b, "#EXT-X-MAP:URI=\"%s\"\n", uriOf(n.initName(e)))
		}
		b = time.UnixMilli(e.begun).UTC().AppendFormat(append(b, dateTag...), dateLayout)
		b = fmt.Appendf(b, "\n#EXTINF:%d.%03d,\n%s\n", e.duration/1000, e.duration%1000, uriOf(n.segmentName(e)))
	}
	if ended {
		b = append(b, endList...)
	}
	return b
}
