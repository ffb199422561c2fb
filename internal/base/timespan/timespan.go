// Package timespan reads the times that users write in settings and flags.
package timespan

import (
	"regexp"
	"strconv"
	"time"
)

var (
	// Neither pattern allows so many digits that a time in its unit could overflow.
	bare   = regexp.MustCompile(`^\d{1,9}$`)
	inDays = regexp.MustCompile(`^(\d{1,4})d(\d.*)?$`)
)

// Parse reads a number of units of at most a second, a duration as Go writes it, or one that begins with
// whole days: 90, 90s, 1h30m, 7d, 1d12h.
func Parse(text string, unit time.Duration) (time.Duration, error) {
	if bare.MatchString(text) {
		n, err := strconv.ParseInt(text, 10, 64)
		return time.Duration(n) * unit, err
	}
	if m := inDays.FindStringSubmatch(text); m != nil {
		days, _ := strconv.Atoi(m[1]) // at most four digits
		text = strconv.Itoa(24*days) + "h" + m[2]
	}
	return time.ParseDuration(text)
}
