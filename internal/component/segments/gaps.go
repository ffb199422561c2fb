package segments

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// A position in a playlist is its start time plus real time. Fillers cover the time in which no run has recorded.

// Gaps, in milliseconds.
const (
	leastGap   = 100       // a shorter one goes to the segment after it
	longestGap = 3_600_000 // after a longer one, the playlist continues with a discontinuity
)

// fillerName is the file in a run's directory that has its mp4.Filler.
const fillerName = "filler.json"

// mostNotes bounds the gaps that a result names one by one.
const mostNotes = 3

// fillers are new entries for the gap between two others, if that is to be filled. Their timestamps keep clear of
// those of both. c.mu is held.
func (c *catalog) fillers(previous, next entry) (list entries) {
	from, to := previous.end(), next.begun
	if from < c.state.Timed || to-from > longestGap {
		return nil
	}

	for to-from >= leastGap {
		e := entry{begun: from, duration: c.duration().Milliseconds(), filler: true}
		if to-e.end() < leastGap {
			e.duration = to - from
		}
		from = e.end()

		e = e.stamped(max(e.begun, previous.until()), min(e.end(), next.from()))
		if hasAudio := e.until()-e.from() >= audioOverhang.Milliseconds(); hasAudio {
			e.number = c.takeNumber()
			list = append(list, e)
		}
	}
	return list
}

// movedTo lets an entry begin where the previous one ends, if that is near. Its end stays.
func (e entry) movedTo(end int64) entry {
	if gap := e.begun - end; max(gap, -gap) < leastGap {
		e.begun, e.duration = end, max(1, e.duration+gap)
	}
	return e
}

// overlaps reports whether an entry begins before another run's has ended. Only a run's first segment, and
// fillers, have timestamps that make room for the audio before them.
func (e entry) overlaps(previous entry) bool {
	areRecorded := !e.filler && !previous.filler
	mayShareACut := areRecorded && e.number == previous.number+1 // which from and until round apart

	switch {
	case areRecorded && e.init == previous.init:
		return false
	case e.from() < previous.until() && !mayShareACut:
		return true
	case e.init == e.number || e.filler || previous.filler:
		return e.begun <= previous.end()-leastGap
	}
	return e.begun < previous.end()+audioOverhang.Milliseconds()
}

// collides is overlaps for entries that may also be of one run.
func (e entry) collides(previous entry) bool {
	return e.overlaps(previous) || e.begun <= previous.end()-leastGap
}

// withFitting inserts the candidates that overlap no entry, and returns the others.
func (list entries) withFitting(candidates entries) (_, rest entries) {
	for _, e := range candidates {
		i, _ := slices.BinarySearchFunc(list, e.begun, func(other entry, begun int64) int { return cmp.Compare(other.begun, begun) })
		if (i > 0 && e.collides(list[i-1])) || (i < len(list) && list[i].collides(e)) {
			rest = append(rest, e)
		} else {
			list = slices.Insert(list, i, e)
		}
	}
	return list, rest
}

// stretches divides entries into lists without a gap or an overlap.
func (list entries) stretches() (all []entries) {
	slices.SortStableFunc(list, func(a, b entry) int { return cmp.Compare(a.begun, b.begun) })
	for _, e := range list {
		i := slices.IndexFunc(all, func(s entries) bool { return e.movedTo(s.end()).begun == s.end() && !e.overlaps(s.last()) })
		if i < 0 {
			all = append(all, entries{e})
		} else {
			all[i] = append(all[i], e)
		}
	}
	return all
}

// arrange returns the entries of the final playlist, and those of further ones, which overlap it. A recorded
// segment takes the place of fillers. c.mu is held.
func (c *catalog) arrange() (line entries, further []entries) {
	isRecorded := func(e entry) bool { return !e.filler && (e.stored || c.hasSource(e)) }
	isFiller := func(e entry) bool { return e.filler && (e.stored || c.hasSource(e)) }
	hasOwnClock := func(e entry) bool { return e.begun < c.state.Zero } // its run knew nothing of the others

	// Not even a filler may precede the run's clock, because the time between them cannot be filled.
	late := slices.DeleteFunc(slices.Clone(c.aside), hasOwnClock)
	line, rest := c.list.only(isRecorded).withFitting(late.only(isRecorded))
	line, _ = line.withFitting(slices.Concat(c.list, late).only(isFiller))

	var added entries
	for i := 1; i < len(line) && c.filler != nil; i++ {
		added = append(added, c.fillers(line[i-1], line[i])...)
	}
	c.aside = append(c.aside, added...)
	line, _ = line.withFitting(added)
	return line, append(rest, c.aside.only(hasOwnClock).only(isRecorded)...).stretches()
}

// closed has no small gaps and overlaps, which would add up.
func (list entries) closed() entries {
	list = slices.Clone(list)
	for i := 1; i < len(list); i++ {
		list[i] = list[i].movedTo(list[i-1].end())
	}
	return list
}

func dateOf(unixMilli int64) string { return time.UnixMilli(unixMilli).UTC().Format(dateLayout) }

func seconds(milliseconds int64) string { return fmt.Sprintf("%.1f s", float64(milliseconds)/1000) }

// gapNotes names the fillers of a playlist, and the places where its time jumps.
func (list entries) gapNotes() (notes []string) {
	var position, filled int64
	for i, e := range list {
		if i > 0 && e.begun-list[i-1].end() >= leastGap {
			notes = append(notes, fmt.Sprintf("at %s, the playlist continues with %s, after a gap of %s", seconds(position), dateOf(e.begun), seconds(e.begun-list[i-1].end())))
		}
		position += e.duration

		if !e.filler {
			continue
		}
		if filled += e.duration; i+1 == len(list) || !list[i+1].filler {
			notes, filled = append(notes, fmt.Sprintf("the playlist has a gap of %s from %s, filled with silence", seconds(filled), dateOf(e.end()-filled))), 0
		}
	}

	if len(notes) > mostNotes {
		notes = append(notes[:mostNotes], fmt.Sprintf("it has %d further gaps", len(notes)-mostNotes))
	}
	return notes
}
