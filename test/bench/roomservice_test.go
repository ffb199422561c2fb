//go:build bench && linux

package bench

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"sync"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/signalclient"
)

// backend calls LiveKit's room service about a room.
type backend struct {
	caller
	room *signalingRoom
}

func newBackend(r *signalingRoom) backend {
	token := testkit.SignJWT(liveKitSecret, `{"alg":"HS256","typ":"JWT"}`, fmt.Sprintf(
		`{"iss":%q,"exp":4000000000,"video":{"roomAdmin":true,"roomList":true,"roomCreate":true,"room":%q}}`, liveKitKey, r.name))
	return backend{caller{r.t, r.server.HTTP, "http://" + r.server.Address + "/twirp/livekit.RoomService/", token}, r}
}

// side sends a method with the fields for its nth request.
func (b backend) side(method string, fields func(b backend, n int) string) side {
	n := 0
	return side{name: "LiveKit", pid: b.room.process.pid, request: func() {
		n++
		b.send(http.MethodPost, method, "{"+fields(b, n)+"}", io.Discard)
	}}
}

// TestBenchRoomService: the requests of a backend, beside livekit-server.
func TestBenchRoomService(t *testing.T) {
	if os.Getenv(benchNetwork) == "" {
		inNamespace(t)
		return
	}
	pinClients(t)
	fjord, liveKit := startOursAsLiveKit(t), startLiveKit(t, "")
	var own, other backend
	var fill func() // once, and only for a contest that runs
	enter := func(name string, size int) {
		own, other = newBackend(newSignalingRoom(t, fjord, name)), newBackend(newSignalingRoom(t, liveKit, name))
		fill = sync.OnceFunc(func() {
			var filling sync.WaitGroup
			filling.Go(func() { own.room.fill(size) })
			filling.Go(func() { other.room.fill(size) })
			filling.Wait()
		})
	}
	of := func(method, where, target string, fields func(backend, int) string) contest {
		return contest{what: method + where, target: target, requests: 40, beforeRound: fill, own: own.side(method, fields), other: other.side(method, fields)}
	}
	first := func(b backend, _ int) string { return fmt.Sprintf(`"room":%q,"identity":"p0"`, b.room.name) }
	update := func(b backend, n int) string { return first(b, n) + fmt.Sprintf(`,"metadata":"%d"`, n) }

	enter("small", 2)
	of("UpdateParticipant", " among 2", "time ≤ 1.2", update).run(t)
	mute := of("MutePublishedTrack", " among 2", "", func(b backend, n int) string {
		track := signalclient.Read(b.room.clients[0], func(v *signalclient.View) string { return v.Track })
		return first(b, n) + fmt.Sprintf(`,"trackSid":%q,"muted":true`, track)
	})
	fill()
	mute.own.request()
	mute.other.request()
	mute.own.prepare, mute.other.prepare = own.unmute, other.unmute
	mute.requests = 5 // within a client's budget
	mute.run(t)
	deletion := of("DeleteRoom", ", with the CPU time of CreateRoom", "", func(backend, int) string { return `"room":"brief"` })
	create := func(backend, int) string { return `"name":"brief"` }
	deletion.own.prepare, deletion.other.prepare = own.side("CreateRoom", create).request, other.side("CreateRoom", create).request
	deletion.run(t)

	enter("large", 150)
	of("ListRooms", " for a room of 150", "CPU ≤ 2", func(backend, int) string { return `"names":["large"]` }).run(t)
	of("GetParticipant", " among 150", "", first).run(t)
	list := of("ListParticipants", " among 150", "", func(backend, int) string { return `"room":"large"` })
	list.requests = 10
	list.run(t)
}

// unmute lets the first client undo a mute. The second one sees each change before the next is made.
func (b backend) unmute() {
	publisher := b.room.clients[0]
	await := func(muted bool) {
		b.room.await("a mute or its end", b.room.clients[1:2], func(_ *signalclient.Client, v *signalclient.View) bool {
			return v.Microphone(publisher.Name).GetMuted() == muted
		})
	}

	await(true)
	if err := publisher.Mute(false); err != nil {
		b.t.Fatal(err)
	}
	await(false)
}
