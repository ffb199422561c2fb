package fishjam

import (
	"strconv"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node/dist"
	"github.com/fjord-media/fjord/node/etf"
)

// The largest honest message is the answer to list_rooms. That of a node with ten thousand
// calls of four takes a fraction of what a message may have.
func TestRoomStatesFitAMessage(t *testing.T) {
	const rooms, share = 10_000, 3
	r := room.Room{ID: "39684204-0e2b-4e4b-8a4d-5f3f7f6a5c1d"}
	for i := range 4 {
		p := room.Peer{ID: "2d6367cd-d282-423e-afb1-0601b69f91a" + strconv.Itoa(i), Type: "webrtc", Status: "connected", Metadata: map[string]any{"name": "somebody"}}
		for _, kind := range []string{"audio", "video"} {
			p.Tracks = append(p.Tracks, room.Track{ID: p.ID + ":" + kind, Type: kind, Metadata: map[string]any{"active": true, "type": "camera"}})
		}
		r.Peers = append(r.Peers, p)
	}
	list := make(etf.List, rooms)
	for i := range list {
		list[i] = stateTerm(productFishjam, r)
	}
	message, err := etf.Encode(list)
	if err != nil {
		t.Fatal(err)
	}
	limits := etf.Limits{Elements: dist.DefaultMaxElements / share, Bytes: dist.DefaultMaxMessage / share}
	if _, _, err := etf.NewDecoder(etf.DecoderOptions{NoCopy: true, Limits: limits}).Decode(message); err != nil {
		t.Errorf("%d MB: %v", len(message)>>20, err)
	}
}
