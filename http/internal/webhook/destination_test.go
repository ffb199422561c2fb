package webhook

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
)

// acceptedBy lists the rooms of the events that a URL has accepted.
func (s *simulated) acceptedBy(url string) string {
	var ids []string
	for _, p := range s.seen(func(p posted) bool { return p.err == nil && p.url == url }) {
		ids = append(ids, p.Data.RoomID)
	}
	slices.Sort(ids)
	return strings.Join(ids, " ")
}

func TestCorrectedDefaultGetsTheWaitingEvents(t *testing.T) {
	const wrong, older, right = "http://wrong.test", "http://older.test", "http://right.test"
	for _, err := range []error{status(404), errNoConnection} {
		simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
			s.restart(Options{DefaultURL: wrong})
			s.responds(err)
			copied := room.Config{WebhookURL: new(wrong), DefaultWebhook: true}.Webhook()
			s.Notify(room.RoomCreated{ID: "copied", WebhookURL: copied})
			s.Notify(room.RoomCreated{ID: "none"})
			s.Notify(room.RoomCreated{ID: "own", WebhookURL: wrong})
			s.Notify(room.RoomCreated{ID: "stored", WebhookURL: older})
			time.Sleep(5 * time.Hour)
			s.responds(nil)
			s.restart(Options{DefaultURL: right, OldURL: older})
			s.Deliver(copied, room.RoomDeleted{ID: "copied"})
			time.Sleep(time.Second)
			if got, own := s.acceptedBy(right), s.acceptedBy(wrong); got != "copied copied none stored" || own != "own" {
				t.Errorf("the new default got %q, the old one %q", got, own)
			}
		})
	}
}

func TestEachTranslatedURLGetsEachEventOnce(t *testing.T) {
	for _, c := range []struct{ before, after, want string }{
		{"a b", "a b", "a b"}, {"a", "b", "b"}, {"a b", "a c", "a c"}, {"a b", "b c", "b c"}, {"a b", "b", "a b"}, {"a", "b a", "a"}, {"a b", "", "a b"},
	} {
		simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
			s.liveKit = true
			s.restart(Options{TranslatedURLs: strings.Fields(c.before)})
			s.responds(status(404))
			s.leaves("r", "p")
			time.Sleep(time.Hour)
			s.responds(nil)
			s.restart(Options{TranslatedURLs: strings.Fields(c.after)})
			time.Sleep(time.Second)
			var got []string
			for _, p := range s.seen(func(p posted) bool { return p.err == nil }) {
				got = append(got, p.url)
			}
			if slices.Sort(got); strings.Join(got, " ") != c.want {
				t.Errorf("%+v: got %q", c, got)
			}
		})
	}
}
