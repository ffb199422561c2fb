package component

import (
	"encoding/json"
	"fmt"
	"strconv"
	"time"
)

// Options are the settings of a component, with the keys of the REST API.
type Options map[string]any

// Text is a string, "" if there is none.
func (o Options) Text(name string) string {
	s, _ := o[name].(string)
	return s
}

// Is reports whether an option is set.
func (o Options) Is(name string) bool { return o[name] == true || o[name] == "true" }

// Number is a whole number; ok is false if there is none.
func (o Options) Number(name string) (n int, ok bool) {
	switch v := o[name].(type) {
	case int:
		return v, true
	case float64:
		return int(v), v == float64(int(v))
	case json.Number:
		n, err := strconv.Atoi(string(v))
		return n, err == nil
	case string:
		n, err := strconv.Atoi(v)
		return n, err == nil
	}
	return 0, false
}

// Or is a whole number, or what it is without one.
func (o Options) Or(name string, otherwise int) int {
	if n, ok := o.Number(name); ok {
		return n
	}
	return otherwise
}

// Seconds is a number of seconds, 0 if there is none.
func (o Options) Seconds(name string) time.Duration {
	n, _ := strconv.ParseFloat(fmt.Sprint(o[name]), 64)
	return time.Duration(n * float64(time.Second))
}
