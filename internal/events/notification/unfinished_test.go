package notification

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
)

func stamped(at int, e room.Event) eventlog.Record {
	r, _ := RecordOf(e)
	r.Time = int64(at)
	return r
}

func follow(events ...room.Event) Unfinished {
	open := Unfinished{}
	for i, e := range events {
		open.Add(stamped(i+1, e))
	}
	return open
}

func kinds(t *testing.T, records []eventlog.Record) string {
	var list []string
	for _, r := range records {
		var e struct {
			Type string
			Data struct{ Track struct{ ID string } }
		}
		body, _ := JSON(r)
		if err := json.Unmarshal(body, &e); err != nil {
			t.Fatal(err)
		}
		list = append(list, strings.TrimSpace(e.Type+" "+e.Data.Track.ID))
	}
	return strings.Join(list, ", ")
}

func TestOpenTracksAreRemoved(t *testing.T) {
	added := func(by room.Endpoint, id string) room.Event {
		return room.TrackAdded{ID: "r", Endpoint: by, Track: room.Track{ID: id}}
	}
	a, b := room.Endpoint{Peer: "a"}, room.Endpoint{Peer: "b"}
	open := follow(
		room.PeerConnected{ID: "r", Peer: "a"}, added(a, "old"), added(a, "camera"), room.TrackRemoved{ID: "r", Endpoint: a, Track: room.Track{ID: "old"}},
		room.PeerConnected{ID: "r", Peer: "b"}, added(b, "screen"), added(room.Endpoint{Component: "c"}, "file"),
	)["r"]
	for _, step := range []struct{ got, want string }{
		{kinds(t, open.Take("a").Disconnects(time.Now())), "peer_disconnected, track_removed camera"},
		{kinds(t, open.Take("a").Disconnects(time.Now())), ""},
		{kinds(t, open.Disconnects(time.Now())), "peer_disconnected, track_removed screen"},
		{kinds(t, open.Finish(time.Now(), true)), "track_removed file, room_crashed"},
		{kinds(t, open.Finish(time.Now(), false)), "track_removed file, room_deleted"},
	} {
		if step.got != step.want {
			t.Errorf("%q, want %q", step.got, step.want)
		}
	}
}

func TestLateCopyEndsOnlyWhatBeganBeforeIt(t *testing.T) {
	for at, ends := range map[int]bool{0: false, 9: true} {
		open := follow(room.PeerConnected{ID: "r", Peer: "a"})
		open.End(stamped(at, room.PeerDisconnected{ID: "r", Peer: "a"}))
		left := open["r"].Empty()
		open.End(stamped(at, room.RoomDeleted{ID: "r"}))
		if left != ends || (open["r"] == nil) != ends {
			t.Errorf("at %d: the peer has left: %t; rooms: %v", at, left, open)
		}
	}
}
