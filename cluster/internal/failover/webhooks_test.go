package failover

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

type webhookScript struct{ *Webhooks }

func (w *webhookScript) lost(list []Room, now time.Time) {
	for _, x := range list {
		w.Lost(x, 1, now)
	}
}

// The node of the greatest name sends the webhooks of a dead node's rooms; when
// it does not, the next one does, and nobody sends them twice.
func TestWhoTellsWebhooks(t *testing.T) {
	start := time.Unix(1700000000, 0)
	at := func(seconds float64) time.Time { return start.Add(time.Duration(seconds * float64(time.Second))) }
	lost := []Room{{"dead", "1", hook}, {"dead", "2", ""}}
	one := []room.ID{"1"}
	for name, tt := range map[string]struct {
		do   func(o *webhookScript) []room.ID
		want []room.ID
	}{
		"the greatest, once all know who is left": {func(o *webhookScript) []room.ID {
			o.lost(lost, at(0))
			if early := o.SendDue(at(0.9), 0); len(early) > 0 {
				return nil
			}
			return o.SendDue(at(1), 0)["dead"]
		}, one},
		"only once": {func(o *webhookScript) []room.ID {
			o.lost(lost, at(0))
			o.SendDue(at(1), 0)
			return o.SendDue(at(100), 0)["dead"]
		}, nil},
		"not out of turn": {func(o *webhookScript) []room.ID {
			o.lost(lost, at(0))
			return o.SendDue(at(3.9), 1)["dead"]
		}, nil},
		"the greatest hangs": {func(o *webhookScript) []room.ID {
			o.lost(lost, at(0))
			return o.SendDue(at(4), 1)["dead"]
		}, one},
		"the greatest dies before it has sent them": {func(o *webhookScript) []room.ID {
			o.lost(lost, at(0))
			o.SendDue(at(1), 1)
			return o.SendDue(at(2), 0)["dead"]
		}, one},
		"the greatest has sent them and dies": {func(o *webhookScript) []room.ID {
			o.lost(lost, at(0))
			o.SentByOther("dead", one, at(1))
			return o.SendDue(at(2), 0)["dead"]
		}, nil},
		"sent before the death was noticed here": {func(o *webhookScript) []room.ID {
			o.SentByOther("dead", one, at(0))
			o.lost(lost, at(60))
			return o.SendDue(at(61), 0)["dead"]
		}, nil},
		"the next room of that id": {func(o *webhookScript) []room.ID {
			o.SentByOther("dead", one, at(0))
			o.lost(lost, at(1))
			o.lost(lost, at(2))
			return o.SendDue(at(3), 0)["dead"]
		}, one},
		"that was long ago": {func(o *webhookScript) []room.ID {
			o.SentByOther("dead", one, at(0))
			o.lost(lost, at(120))
			return o.SendDue(at(121), 0)["dead"]
		}, one},
		"of another node": {func(o *webhookScript) []room.ID {
			o.lost(lost, at(0))
			o.SentByOther("other", one, at(0))
			return o.SendDue(at(1), 0)["dead"]
		}, one},
	} {
		t.Run(name, func(t *testing.T) {
			var urls []string
			o := &webhookScript{NewWebhooks(func(url string, _ room.Event) bool { urls = append(urls, url); return true }, nil)}
			if got := tt.do(o); !slices.Equal(got, tt.want) {
				t.Errorf("sent at last %v, want %v", got, tt.want)
			}
			if len(urls) > 1 {
				t.Errorf("sent %v", urls)
			}
		})
	}
}

// A node that cannot send webhooks any more, as it stops, claims none: another
// one does, or it is asked again.
func TestUnsentWebhooksAreNotClaimed(t *testing.T) {
	takes, sent := false, 0
	o := NewWebhooks(func(string, room.Event) bool {
		if takes {
			sent++
		}
		return takes
	}, nil)
	now := time.Now()
	o.Lost(Room{"dead", "1", hook}, 1, now)
	o.Lost(Room{"dead", "2", hook}, 1, now)
	if got := o.SendDue(now.Add(webhookWait), 0); len(got) != 0 {
		t.Errorf("claims %v without sending", got)
	}
	o.SentByOther("dead", []room.ID{"1"}, now)
	takes = true
	if got := o.SendDue(now.Add(2*webhookWait), 0)["dead"]; !slices.Equal(got, []room.ID{"2"}) || sent != 1 {
		t.Errorf("sent %v", got)
	}
}

func TestToldIsBounded(t *testing.T) {
	o := NewWebhooks(nil, nil)
	ids := make([]room.ID, 2*maxSentByOther)
	for i := range ids {
		ids[i] = room.NewID()
	}
	o.SentByOther("n", ids, time.Now())
	if len(o.sentByOther) != maxSentByOther {
		t.Errorf("%d rooms are remembered", len(o.sentByOther))
	}
	o.SentByOther("n", nil, time.Now().Add(sentByOtherFor))
	if len(o.sentByOther) != 0 {
		t.Errorf("%d rooms are remembered for ever", len(o.sentByOther))
	}
}

// Who has told a webhook of a room's end tells it when the room lives after all.
func TestWebhookOfARoomThatIsBack(t *testing.T) {
	now := time.Unix(1700000000, 0)
	for name, tt := range map[string]struct {
		told func(w *Webhooks)
		want []string
	}{
		"told here":       {func(w *Webhooks) { w.SendDue(now.Add(webhookWait), 0) }, []string{"room.RoomCrashed", "room.RoomCreated"}},
		"not told yet":    {func(*Webhooks) {}, nil},
		"told by another": {func(w *Webhooks) { w.SentByOther("b", []room.ID{"1"}, now) }, nil},
	} {
		var sent []string
		w := NewWebhooks(func(_ string, e room.Event) bool { sent = append(sent, fmt.Sprintf("%T", e)); return true }, nil)
		w.Lost(Room{"b", "1", hook}, 1, now)
		tt.told(w)
		w.Back(Room{"b", "1", hook}, now)
		w.SendDue(now.Add(time.Hour), 0)
		if !slices.Equal(sent, tt.want) {
			t.Errorf("%s: sent %q, want %q", name, sent, tt.want)
		}
	}
}

func TestRestoredRoomIsNotReportedAsCrashed(t *testing.T) {
	var reported []room.ID
	o := NewWebhooks(func(_ string, e room.Event) bool { reported = append(reported, e.Room()); return true },
		func(e room.Event) { reported = append(reported, e.Room()) })
	for _, x := range []Room{{"n", "restored", "u"}, {"n", "lost", "u"}, {"n", "unhooked", ""}} {
		o.Lost(x, 1, time.Now())
	}
	o.Restored(Room{Node: "n", ID: "restored"})
	if o.SendDue(time.Now().Add(time.Minute), 0); !slices.Equal(reported, []room.ID{"lost", "unhooked"}) {
		t.Error(reported)
	}
}
