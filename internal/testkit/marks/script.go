package marks

import (
	"fmt"
	"slices"
	"sync"
	"time"
)

// Script has the marks that speakers have sent.
type Script struct {
	mu   sync.Mutex
	sent []Mark
}

// Add is for Speaker.Sent.
func (s *Script) Add(m Mark) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sent = append(s.sent, m)
}

// Since returns the marks from a time until now.
func (s *Script) Since(from time.Time) []Mark {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.sent), func(m Mark) bool { return m.At.Before(from) })
}

// Lacking returns the wanted marks that a list does not have at their time.
func Lacking(list, wanted []Mark) []Mark {
	return slices.DeleteFunc(slices.Clone(wanted), func(m Mark) bool { return slices.ContainsFunc(list, m.Matches) })
}

// Describe lists marks for a failure. It tells one that another list has at a wrong time from one that is absent there.
func Describe(list, other []Mark) (texts []string) {
	for _, m := range list {
		text := fmt.Sprintf("%s %d at %s", map[bool]string{false: "beep", true: "frame"}[m.Video], m.Speaker, m.At.UTC().Format("04:05.000"))
		isSame := func(o Mark) bool {
			return o.Track == m.Track && o.Number == m.Number && o.At.Sub(m.At).Abs() < numbers*time.Second/2
		}
		if i := slices.IndexFunc(other, isSame); i >= 0 {
			text += fmt.Sprintf(" (off by %v)", other[i].At.Sub(m.At).Round(time.Millisecond))
		}
		texts = append(texts, text)
	}
	return texts
}
