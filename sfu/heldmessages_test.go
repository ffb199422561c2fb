package sfu_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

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
