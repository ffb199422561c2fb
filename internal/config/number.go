package config

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/timespan"
)

// number makes a reader of a whole number in lowest–highest.
func number(lowest, highest int, field func(c *Config) *int) func(*reader, value) {
	return func(r *reader, v value) {
		n, err := strconv.Atoi(v.text)
		if err != nil || !digits(v.text) || n < lowest || n > highest {
			r.problem(v.name, fmt.Sprintf("Expected a whole number, got: %s", v.text), "set %s to a number from %d to %d, or unset it", v.name, lowest, highest)
			return
		}
		*field(&r.c) = n
	}
}

// mebibytes makes a reader of a size in lowest–highest MiB, which may have the unit MiB or GiB.
func mebibytes(lowest, highest int, field func(c *Config) *int) func(*reader, value) {
	return func(r *reader, v value) {
		text, large := strings.CutSuffix(strings.ToLower(v.text), "gib")
		if !large {
			text = strings.TrimSuffix(text, "mib")
		}
		text = strings.TrimSpace(text)
		n, err := strconv.Atoi(text)
		if large && n <= highest {
			n = min(n, highest>>10+1) << 10
		}
		if err != nil || !digits(text) || n < lowest || n > highest {
			r.problem(v.name, "Expected a size in MiB, got: "+v.text, "set %s to a number of MiB from %d to %d, such as 512, 512MiB or 1GiB, or unset it", v.name, lowest, highest)
			return
		}
		*field(&r.c) = n
	}
}

// span is what a duration variable takes.
type span struct {
	unit            time.Duration // of a value without a unit
	lowest, highest time.Duration
}

// seconds is a span counted in seconds.
func seconds(lowest, highest time.Duration) span { return span{time.Second, lowest, highest} }

// duration makes a reader of a number of units, or of a number with a unit of
// its own as Go writes durations, or in days: 90, 90s, 1h30m, 7d.
func duration(s span, field func(c *Config) *time.Duration) func(*reader, value) {
	return func(r *reader, v value) {
		d, ok := s.parse(v.text)
		if !ok {
			r.problem(v.name, fmt.Sprintf("Expected a time, got: %s", v.text), "set %s to a time from %s to %s, such as %s (in %s) or %s, or unset it",
				v.name, withUnit(s.lowest), withUnit(s.highest), s.show(s.example()), s.unitName(), withUnit(s.example()))
			return
		}
		*field(&r.c) = d
	}
}

// longDuration is duration for a variable whose usual values are hours or days.
func longDuration(s span, field func(c *Config) *time.Duration) func(*reader, value) {
	return func(r *reader, v value) {
		duration(s, field)(r, v)
		if d, ok := s.parse(v.text); ok && digits(v.text) && d < time.Hour {
			r.refuse(v.name, v.text+" would mean seconds, after which events are lost.", "write %[1]sh for hours, or %[1]ss for seconds", v.text)
		}
	}
}

func (s span) parse(text string) (time.Duration, bool) {
	d, err := timespan.Parse(text, s.unit)
	return d, err == nil && d >= s.lowest && d <= s.highest
}

// withUnit writes a duration in its largest whole unit.
func withUnit(d time.Duration) string {
	for _, u := range []struct {
		size time.Duration
		name string
	}{{24 * time.Hour, "d"}, {time.Hour, "h"}, {time.Minute, "m"}} {
		if d > 0 && d%u.size == 0 {
			return strconv.FormatInt(int64(d/u.size), 10) + u.name
		}
	}
	return d.String()
}

func (s span) example() time.Duration { return min(30*s.unit, s.highest) }

func (s span) unitName() string {
	if s.unit == time.Millisecond {
		return "milliseconds"
	}
	return "seconds"
}

// show writes a duration as parse reads it.
func (s span) show(d time.Duration) string {
	if d%s.unit == 0 {
		return strconv.FormatInt(int64(d/s.unit), 10)
	}
	return d.String()
}
