package sfu_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

// A client gets what its cursor lacks, but nothing from before it was connected, and nothing of others.
func TestMessagesOfARejoin(t *testing.T) {
	t.Parallel()
	room := sfupeer.NewLab(t).Room(sfu.RoomOptions{})
	send := func(to string, n int) {
		if !room.Send(sfu.Message{To: to, JSON: fmt.Append(nil, n)}) {
			t.Fatalf("message %d is refused", n)
		}
	}
	type message struct {
		Message  int
		Position json.RawMessage
	}
	messages := make(chan message, 16)
	var entered time.Time
	join := func(last []byte) *sfu.Peer {
		peer, err := room.AddPeer(sfu.PeerOptions{ID: "ana", Entered: entered})
		if err != nil {
			t.Fatal(err)
		}
		peer.Attach(func(event []byte) {
			var e struct{ Data message }
			if json.Unmarshal(event, &e) == nil && e.Data.Message != 0 {
				messages <- e.Data
			}
		})
		err = peer.Receive(fmt.Appendf(nil, `{"type":"connect","data":{"fjordExtensions":true,"fjordMessages":{"sinceMs":3600000,"last":[%s]}}}`, last))
		if err != nil {
			t.Fatal(err)
		}
		return peer
	}
	next := func(want int) (m message) {
		t.Helper()
		select {
		case m = <-messages:
		case <-time.After(sfupeer.Limit):
		}
		if m.Message != want {
			t.Fatalf("message %d, want %d", m.Message, want)
		}
		return m
	}
	addViewer(t, room, "bob")
	send("", 1)
	entered = time.Now()
	peer := join(nil)
	send("", 2)
	last := next(2).Position
	send("", 3)
	next(3) // lost with the websocket
	peer.Retire()
	peer.Close()
	send("bob", 4)
	send("ana", 5)
	join(last)
	next(3)
	next(5)
}

func TestMessagesWaitForConnect(t *testing.T) {
	t.Parallel()
	lab := sfupeer.NewLab(t)
	room := lab.Room(sfu.RoomOptions{})
	peer := addViewer(t, room, "ana")
	addViewer(t, room, "gone").Close()
	send := func(to, text string) bool { return room.Send(sfu.Message{To: to, JSON: fmt.Appendf(nil, "%q", text)}) }
	if send("gone", "unheard") {
		t.Error("a closed peer accepts a message")
	}
	var want, got []string
	for i := range 64 {
		want = append(want, fmt.Sprint("number ", i))
		if !send([]string{"ana", ""}[i%2], want[i]) {
			t.Fatalf("message %d is refused", i)
		}
	}
	client := lab.Attach(peer, sfupeer.Options{Extensions: true})
	lab.Until("the held messages", client, func() bool { return mentions(client, "number 63") })
	send("ana", "afterwards")
	lab.Until("a later message", client, func() bool { return mentions(client, "afterwards") })
	addViewer(t, room, "late")
	for i := 0; send("late", strings.Repeat("x", 16000)); i++ {
		if i > 200 {
			t.Fatal("the queue has no bound")
		}
	}
	for _, e := range client.Events() {
		var data struct{ Message string }
		if json.Unmarshal(e.Data, &data) == nil && data.Message != "" {
			got = append(got, data.Message)
		}
	}
	if !slices.Equal(got, append(want, "afterwards")) {
		t.Errorf("received %q", got)
	}
}

// Message 1 precedes the peer's entry, and message 2 is sent as its absence begins.
func TestMessagesOfAnAbsence(t *testing.T) {
	const gap, missed = "messagesMissed ", "message 2"
	for name, c := range map[string]struct {
		away              time.Duration
		restart, newEntry bool
		want              []string
	}{
		"a short one":                 {away: 18 * time.Second, want: []string{missed}},
		"two minutes, and the rejoin": {away: 150 * time.Second, want: []string{missed}},
		"longer than the log":         {away: 4 * time.Minute, want: []string{gap}},
		"through a restart":           {away: 5 * time.Second, restart: true, want: []string{gap, missed}},
		"it has lost its place":       {away: time.Minute, newEntry: true, want: []string{gap}},
	} {
		t.Run(name, func(t *testing.T) {
			engine := sfupeer.NewLab(t).Engine
			synctest.Test(t, func(t *testing.T) {
				room, err := engine.NewRoom(sfu.RoomOptions{ID: "r"})
				if err != nil {
					t.Fatal(err)
				}
				defer room.Close()

				if !c.restart { // otherwise the engine's log begins with message 2
					room.Send(sfu.Message{JSON: []byte("1")})
				}
				time.Sleep(time.Second)
				ana := sfu.PeerOptions{ID: "ana", Entered: time.Now()}
				time.Sleep(time.Second)
				left := time.Now()
				time.Sleep(time.Second)
				room.Send(sfu.Message{JSON: []byte("2")})
				time.Sleep(c.away)
				if c.newEntry {
					ana.Entered = time.Time{}
				}

				away := fmt.Sprintf(`,"awayMs":%d`, time.Since(left).Milliseconds())
				got := messagesAtJoin(t, room, ana, away)
				if !slices.Equal(got, c.want) {
					t.Errorf("the peer that returns gets %q, want %q", got, c.want)
				}
				got = messagesAtJoin(t, room, sfu.PeerOptions{ID: "late"}, "")
				if len(got) > 0 {
					t.Errorf("a late peer gets %q", got)
				}
			})
		})
	}
}

// The client has no cursor, and its peer has entered before message 2.
func TestMessagesOfAReopenedTab(t *testing.T) {
	const gap, missed = "messagesMissed ", "message 2"
	for name, c := range map[string]struct {
		message sfu.Message
		away    time.Duration
		sinceMs int
		want    []string
	}{
		"it asks for all":          {sinceMs: 3600000, want: []string{missed}},
		"it asks for none":         {want: []string{gap}},
		"it has missed nothing":    {message: sfu.Message{From: "ana", To: "nobody"}},
		"it has written":           {message: sfu.Message{From: "ana"}, sinceMs: 3600000, want: []string{gap}},
		"the log is not that long": {away: 4 * time.Minute, sinceMs: 3600000, want: []string{gap}},
	} {
		t.Run(name, func(t *testing.T) {
			engine := sfupeer.NewLab(t).Engine
			synctest.Test(t, func(t *testing.T) {
				room, err := engine.NewRoom(sfu.RoomOptions{ID: "r"})
				if err != nil {
					t.Fatal(err)
				}
				defer room.Close()

				room.Send(sfu.Message{JSON: []byte("1")})
				time.Sleep(time.Second)
				ana := sfu.PeerOptions{ID: "ana", Entered: time.Now()}
				c.message.JSON = []byte("2")
				room.Send(c.message)
				time.Sleep(time.Second + c.away)

				got := messagesOfCursor(t, room, ana, fmt.Sprint(`"sinceMs":`, c.sinceMs))
				if !slices.Equal(got, c.want) {
					t.Errorf("it gets %q, want %q", got, c.want)
				}
			})
		})
	}
}

// messagesAtJoin joins a client that asks for the messages of an hour.
func messagesAtJoin(t *testing.T, room *sfu.Room, o sfu.PeerOptions, fields string) []string {
	return messagesOfCursor(t, room, o, `"sinceMs":3600000`+fields)
}

func messagesOfCursor(t *testing.T, room *sfu.Room, o sfu.PeerOptions, fields string) []string {
	events, _ := joinSignalingAs(t, room, o, `,"fjordMessages":{`+fields+`}`).take()
	return slices.DeleteFunc(events, func(e string) bool { return !strings.HasPrefix(e, "message") })
}
