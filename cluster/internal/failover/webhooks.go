package failover

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

// Times of the webhooks of dead nodes' rooms.
const (
	// webhookWait is the pause between the end of such a room and its webhook: when
	// several nodes die together, all survivors know by then who is left.
	webhookWait = time.Second
	// webhookTurn is how long a node waits for one of a greater name to send these
	// webhooks before it does so itself.
	webhookTurn = 3 * time.Second
	// sentByOtherFor is how long it is remembered that another node has sent a webhook of
	// a room that is not known to be lost yet: longer than a silent link lasts.
	sentByOtherFor = 2 * time.Minute
	maxSentByOther = 1 << 14 // rooms so remembered
)

// Webhooks sends the webhooks of rooms that went with their nodes. One surviving
// node does that, the one of the greatest name, and tells the others; should it
// not, because it has died or hangs too or never knew the room, the next does.
type Webhooks struct {
	send       func(url string, e room.Event) bool // false: it was not taken
	withoutURL func(room.Event)                    // gets the events of rooms without a webhook, for the event log; may be nil

	mu          sync.Mutex
	list        []due
	restored    map[key]bool      // since the last SendDue
	sentByOther map[key]time.Time // until when, of rooms that are not in list
	sent        memory[struct{}]  // ends that this node has told
	returns     memory[int]       // how often a room has been taken for lost in error
}

// due is a webhook to be sent.
type due struct {
	Room
	at    time.Time
	cause *room.LostRoomError
}

func (r Room) key() key { return key{r.Node, r.ID} }

// NewWebhooks makes one that sends with send, which reports false when it could
// not: then it is asked again. Without send there are no webhooks.
func NewWebhooks(send func(url string, e room.Event) bool, withoutURL func(room.Event)) *Webhooks {
	return &Webhooks{
		send: send, withoutURL: withoutURL, restored: map[key]bool{}, sentByOther: map[key]time.Time{},
		sent: newMemory[struct{}](maxSentByOther, endedFor), returns: newMemory[int](maxSentByOther, endedFor),
	}
}

// Lost takes a room that went with its node, whose Erlang creation distinguishes it from a later
// room with the same id.
func (w *Webhooks) Lost(x Room, creation uint32, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	until, told := w.sentByOther[x.key()]
	delete(w.sentByOther, x.key())
	delete(w.restored, x.key())
	if w.send != nil && (x.Webhook != "" || w.withoutURL != nil) && !(told && now.Before(until)) {
		returns, _ := w.returns.get(x.key())
		cause := &room.LostRoomError{Err: ErrNodeGone, Key: fmt.Sprintln(x.Node, creation, returns, x.ID), At: now}
		w.list = append(w.list, due{x, now.Add(webhookWait), cause})
	}
}

// Back takes a room that was taken for lost, and lives: who has told its webhook
// of the end tells it of the room again.
func (w *Webhooks) Back(x Room, now time.Time) {
	if w.noteReturn(x, now) {
		w.report(x.Webhook, room.RoomCreated{ID: x.ID})
	}
}

// noteReturn cancels the room's pending webhook, and reports whether it was already sent.
func (w *Webhooks) noteReturn(x Room, now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.list = slices.DeleteFunc(w.list, func(d due) bool { return d.key() == x.key() })
	_, sent := w.sent.get(x.key())
	w.sent.forget(x.key())
	returns, _ := w.returns.get(x.key())
	w.returns.put(x.key(), returns+1, now)
	return sent
}

// Restored takes a room that a node has announced. If that node has just restarted, it has posted
// room_created itself, and a late room_crashed would be the last event of a running room.
func (w *Webhooks) Restored(x Room) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.list) > 0 {
		w.restored[x.key()] = true
	}
}

func (w *Webhooks) report(url string, e room.Event) bool {
	if url != "" {
		return w.send(url, e)
	}
	if w.withoutURL != nil {
		w.withoutURL(e)
	}
	return true
}

// SentByOther notes that another node has sent the webhooks of rooms.
func (w *Webhooks) SentByOther(node string, ids []room.ID, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	sent := map[room.ID]bool{}
	for _, id := range ids {
		sent[id] = true
	}
	w.list = slices.DeleteFunc(w.list, func(d due) bool {
		if d.Node != node || !sent[d.ID] {
			return false
		}
		delete(sent, d.ID)
		return true
	})
	maps.DeleteFunc(w.sentByOther, func(_ key, until time.Time) bool { return !now.Before(until) })
	for id := range sent {
		if len(w.sentByOther) >= maxSentByOther {
			return
		}
		w.sentByOther[key{node, id}] = now.Add(sentByOtherFor)
	}
}

// SendDue sends what is due and returns, by node, what was. greater is how many
// nodes of a greater name could send these, too: each has its turn before this one.
func (w *Webhooks) SendDue(now time.Time, greater int) map[string][]room.ID {
	turn := now.Add(-time.Duration(greater) * webhookTurn)
	w.mu.Lock()
	defer w.mu.Unlock()
	defer clear(w.restored)
	sent := map[string][]room.ID{}
	w.list = slices.DeleteFunc(w.list, func(d due) bool {
		if w.restored[d.key()] {
			return true
		}
		if d.Webhook == "" && greater > 0 { // it is only for the event log, where one node appends it
			return !d.at.After(turn)
		}
		return !d.at.After(turn) && w.sendOne(d, now, sent)
	})
	return sent
}

// SendNow is SendDue for an id that is about to be used again. If the webhook waited for its turn, the
// backend would take it for the end of the new room.
func (w *Webhooks) SendNow(id room.ID, now time.Time) map[string][]room.ID {
	w.mu.Lock()
	defer w.mu.Unlock()
	sent := map[string][]room.ID{}
	w.list = slices.DeleteFunc(w.list, func(d due) bool { return d.ID == id && !w.restored[d.key()] && w.sendOne(d, now, sent) })
	return sent
}

// sendOne is called with w.mu held.
func (w *Webhooks) sendOne(d due, now time.Time, sent map[string][]room.ID) bool {
	if !w.report(d.Webhook, room.RoomCrashed{ID: d.ID, Reason: d.cause}) {
		return false
	}
	w.sent.put(d.key(), struct{}{}, now)
	if d.Webhook != "" { // otherwise another node may know the URL
		sent[d.Node] = append(sent[d.Node], d.ID)
	}
	return true
}
