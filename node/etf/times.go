package etf

import (
	"math"
	"slices"
	"time"
)

// Elixir's types for times.
const (
	structDateTime Atom = "Elixir.DateTime"
	structNaive    Atom = "Elixir.NaiveDateTime"
	structDate     Atom = "Elixir.Date"
	structTime     Atom = "Elixir.Time"
	calendarISO    Atom = "Elixir.Calendar.ISO"
)

// timeTypeOf is the struct that an option of a tag selects; "" for other options.
func timeTypeOf(option string) Atom {
	switch option {
	case "datetime":
		return structDateTime
	case "naive":
		return structNaive
	case "date":
		return structDate
	case "time":
		return structTime
	}
	return ""
}

// timeStruct converts t to one of Elixir's time types, truncated to precision fractional digits.
// A Date and a Time are not instants, so they keep t's location.
func timeStruct(t time.Time, name Atom, precision int) Map {
	if name == structDateTime || name == structNaive {
		t = t.UTC()
	}
	kv := []Term{"calendar", calendarISO}
	if name != structTime {
		kv = append(kv, "year", int64(t.Year()), "month", int64(t.Month()), "day", int64(t.Day()))
	}
	if name != structDate {
		micro := t.Nanosecond() / 1000
		micro -= micro % int(math.Pow10(maxPrecision-precision))
		kv = append(kv, "hour", int64(t.Hour()), "minute", int64(t.Minute()), "second", int64(t.Second()),
			"microsecond", Tuple{int64(micro), int64(precision)})
	}
	if name == structDateTime {
		kv = append(kv, "time_zone", "Etc/UTC", "zone_abbr", "UTC", "utc_offset", int64(0), "std_offset", int64(0))
	}
	return Struct(name, kv...)
}

// timeOf reads a DateTime, NaiveDateTime, Date or Time, ISO 8601 text, or Erlang's
// {{Year, Month, Day}, {Hour, Minute, Second}}. What has no zone is in UTC.
func timeOf(t Term) (time.Time, bool) {
	switch t := t.(type) {
	case Map:
		return timeOfMap(t)
	case Tuple:
		var parts [2][3]int
		if ToGo(t, &parts) != nil || hasNil(t) {
			return time.Time{}, false
		}
		d, c := parts[0], parts[1]
		return time.Date(d[0], time.Month(d[1]), d[2], c[0], c[1], c[2], 0, time.UTC), true
	}
	text, ok := AsString(t)
	if !ok {
		return time.Time{}, false
	}
	for _, layout := range []string{time.RFC3339Nano, "2006-01-02 15:04:05.999999999Z07:00", "2006-01-02T15:04:05.999999999", "2006-01-02 15:04:05.999999999", time.DateOnly} {
		if at, err := time.Parse(layout, text); err == nil {
			return at, true
		}
	}
	return time.Time{}, false
}

func timeOfMap(m Map) (time.Time, bool) {
	var parts struct {
		Year, Month, Day, Hour, Minute, Second int
		Microsecond                            []int
		UTCOffset, StdOffset                   int
		ZoneAbbr                               string
	}
	if name, _ := m.StructName(); name == structTime {
		parts.Month, parts.Day = 1, 1 // of year 0, as time.Parse does for a time of day
	}
	if m.Atom("calendar") != Term(calendarISO) || ToGo(m, &parts) != nil || parts.Month == 0 {
		return time.Time{}, false
	}
	zone, micro := time.UTC, 0
	if offset := parts.UTCOffset + parts.StdOffset; offset != 0 {
		zone = time.FixedZone(parts.ZoneAbbr, offset)
	}
	if len(parts.Microsecond) > 0 {
		micro = parts.Microsecond[0]
	}
	return time.Date(parts.Year, time.Month(parts.Month), parts.Day, parts.Hour, parts.Minute, parts.Second, micro*1000, zone), true
}

// hasNil reports whether t is nil or undefined, or has one of them in its tuples or lists.
// ToGo reads those as 0, which would make {nil, nil} a valid time.
func hasNil(t Term) bool {
	switch t := t.(type) {
	case Tuple:
		return slices.ContainsFunc(t, hasNil)
	case List:
		return slices.ContainsFunc(t, hasNil)
	}
	return isNil(t)
}
