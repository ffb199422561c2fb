package messagestore

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/messagelog"
)

const (
	// maxLost bounds the description of a loss. It has the newest messages.
	maxLost = 10_000
	// transitTime is by how much the time of a client's last event may seem too late, because it arrives as an age.
	transitTime = 2 * time.Second
)

// loss lists all messages of a period, which have ended with a process. Its JSON is the format lost-messages-1.
type loss struct {
	// In Unix microseconds, as all its times.
	Since    int64         `json:"since"`
	Until    int64         `json:"until"`
	Messages []lostMessage `json:"messages,omitempty"`

	byRoom map[string][]messagelog.Entry
}

// lostMessage has no content, because no message is ever stored.
type lostMessage struct {
	Room     string              `json:"room"`
	At       int64               `json:"at"`
	Position messagelog.Position `json:"position"`
	From     string              `json:"from,omitempty"`
	To       string              `json:"to,omitempty"`
}

// covers is false for a time after the stop, when a process that has left no description may have run.
func (l loss) covers(t time.Time) bool {
	return l.Since <= t.UnixMicro() && t.Add(-transitTime).UnixMicro() <= l.Until
}

// DescribeLoss is for NoteLoss of the next process. The log must accept no message afterwards.
func (s *Store) DescribeLoss() []byte {
	now := time.Now()
	described := loss{Until: now.UnixMicro()}
	s.Read(func(l *messagelog.Log) {
		described.Since = max(cmp.Or(s.before.Since, s.began.UnixMicro()), now.Add(-messagelog.Retention).UnixMicro())
		described.Messages = slices.Clone(s.before.Messages)
		for room, evictedAt := range l.Rooms() {
			described.Since = max(described.Since, evictedAt.UnixMicro()+1)
			for _, e := range l.Since(room, time.Time{}) {
				described.Messages = append(described.Messages, lostMessage{room, e.At.UnixMicro(), e.Position, e.From, e.To})
			}
		}
	})

	slices.SortFunc(described.Messages, func(a, b lostMessage) int { return cmp.Compare(b.At, a.At) })
	if len(described.Messages) > maxLost {
		described.Since = max(described.Since, described.Messages[maxLost].At+1)
	}
	described.Messages = slices.DeleteFunc(described.Messages, func(m lostMessage) bool { return m.At < described.Since })

	text, _ := json.Marshal(described) // only strings and numbers
	return text
}

// NoteLoss takes what DescribeLoss of the previous process has returned.
func (s *Store) NoteLoss(described []byte) error {
	before := loss{byRoom: map[string][]messagelog.Entry{}}
	if err := json.Unmarshal(described, &before); err != nil {
		return err
	}
	for _, m := range before.Messages {
		e := messagelog.Entry{Position: m.Position, From: m.From, To: m.To, At: time.UnixMicro(m.At)}
		before.byRoom[m.Room] = append(before.byRoom[m.Room], e)
	}

	s.Read(func(*messagelog.Log) { s.before = before })
	return nil
}

// Lost reports whether a message of a room that has ended with the previous process passes a test. It has no JSON.
func (s *Store) Lost(room string, test func(messagelog.Entry) bool) (found bool) {
	s.Read(func(*messagelog.Log) { found = slices.ContainsFunc(s.before.byRoom[room], test) })
	return found
}
