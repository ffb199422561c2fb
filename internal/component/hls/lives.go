package hls

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// A life tells a room from the others that have had its id. It is the time of its creation in Unix
// microseconds, so these two values precede every real one.
const (
	// AnyLife stands for all rooms with an id.
	AnyLife = 0
	// unnamedLife is the one life of all segments that were stored without any.
	unnamedLife = 1
)

// isOf reports whether the stream's room continues a life.
func (s *stream) isOf(life int64) bool { return life == AnyLife || slices.Contains(s.lives(), life) }

// presentLife is the life that a room had when it had these lives.
func presentLife(lives []int64) int64 {
	if len(lives) == 0 {
		return unnamedLife
	}
	return lives[0]
}

// segmentsOf selects the stored segments of a life: those of a room that was or continued that life, and those
// of the rooms that have merged into it. Its newest segment names the latter, because a merge is taken back if the older
// room turns out to have been deleted.
func segmentsOf(all []*segment, life int64) (own []*segment) {
	merged := []int64{life}
	for _, o := range slices.Backward(all) {
		if presentLife(o.lives) == life {
			merged = append(merged, o.lives...)
			break
		}
	}

	for _, o := range all {
		if slices.Contains(o.lives, life) || slices.Contains(merged, presentLife(o.lives)) {
			own = append(own, o)
		}
	}
	return own
}

// claimUnnamed gives a room's lives to the segments that earlier runs of its component have stored without
// any, so that the stream stays whole. first is the number of the component's first segment. The number alone proves
// nothing, because another room with the id may have used it on this node.
func claimUnnamed(list []*segment, first int, lives []int64) {
	if len(lives) == 0 {
		return
	}

	created := time.UnixMicro(slices.Min(lives)).Truncate(time.Millisecond) // as a playlist's dates are
	for _, o := range list {
		if len(o.lives) == 0 && o.number >= first && !o.begun.Before(created) {
			o.lives = lives
		}
	}
}

// appendLives writes the comment that gives lives and a component's mark to the segments after it.
//
// The mark is a negative number among the lives. A node of 0.10.0 keeps such a number when it rewrites a playlist, but
// would drop a comment of its own, and the streams would lose their ids.
func appendLives(b []byte, lives []int64, mark int64) []byte {
	numbers := slices.Clone(lives)
	if mark != 0 {
		numbers = append(numbers, -mark)
	}

	b = append(b, livesMark...)
	for i, number := range numbers {
		if i > 0 {
			b = append(b, ',')
		}
		b = strconv.AppendInt(b, number, 10)
	}
	return append(b, '\n')
}

// parseLives reads the value of that comment.
func parseLives(value string) (lives []int64, mark int64) {
	for field := range strings.SplitSeq(value, ",") {
		switch number, err := strconv.ParseInt(field, 10, 64); {
		case err != nil:
		case number < 0:
			mark = -number
		default:
			lives = append(lives, number)
		}
	}
	return lives, mark
}
