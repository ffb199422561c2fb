package logx

import (
	"fmt"
	"unicode/utf8"
)

// Clients choose much of what is logged, such as ids and the texts that errors quote. These
// limits, in bytes before escaping, apply to every line, so that no call site needs its own.
const (
	maxMessage = 8 << 10 // also of the value "stack"
	maxValue   = 2 << 10
)

// cut shortens a text in the middle: the end of an error names its cause.
func cut(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	head, tail := runeStart(text, limit*3/4), runeStart(text, len(text)-limit/4)
	return fmt.Sprintf("%s[%d bytes cut]%s", text[:head], tail-head, text[tail:])
}

// runeStart moves an index back to the start of its character.
func runeStart(text string, i int) int {
	for n := 1; n < utf8.UTFMax && !utf8.RuneStart(text[i]); n++ {
		i--
	}
	return i
}

// cutValues shortens the texts of metadata in place.
func cutValues(metadata []pair) []pair {
	for i, p := range metadata {
		limit := maxValue
		if p.key == "stack" {
			limit = maxMessage
		}
		if text, ok := p.value.(string); ok && len(text) > limit {
			metadata[i].value = cut(text, limit)
		}
	}
	return metadata
}
