package roomrecord

import (
	"math"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// endedHeader has only the fields that a Tombstone keeps.
func endedHeader(random *rand.Rand) (Header, time.Time) {
	node := func() Node { return pick(random, Local, "", NodeOf("fjord@192.0.2.1", random.Uint32())) }
	life := Stamp{pick(random, UnknownTime, random.Int64N(1<<52), math.MaxInt64), node()}
	near := func(at int64) int64 { return pick(random, 0, at, at-1, at+1, random.Int64()) }
	stamp := func() Stamp { return pick(random, Stamp{}, life, Stamp{near(life.Time), node()}) }
	h := Header{
		ID: "r", Life: Register[room.Config]{life, room.Config{RoomID: "r"}}, Faulted: pick(random, Stamp{}, life),
		Deleted: Register[bool]{stamp(), pick(random, true, false)}, Purged: Register[bool]{stamp(), pick(random, true, false)},
		First: near(life.Time), OnDisks: pick(random, forever, near(life.Time/1000)),
	}
	if h.Over(life) && pick(random, true, false) {
		h.Life.Value = room.Config{}
	}
	h.Purged.Value = h.Purged.Value || h.Visible()
	return h, time.UnixMilli(pick(random, 0, life.Time/1000, random.Int64N(1<<42)))
}

func TestTombstoneRoundTrip(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		h, ended := endedHeader(random)
		tombstone := TombstoneOf(h, ended)
		if got, at, err := tombstone.Decode(h.ID); err != nil || !reflect.DeepEqual(got, h) || !at.Equal(ended) {
			t.Fatalf("%+v, %s became %+v, %s: %v", h, ended, got, at, err)
		}
		if _, _, err := tombstone[:random.IntN(len(tombstone))].Decode(h.ID); err == nil {
			t.Fatalf("a part of %q decodes", tombstone)
		}
	}
}

func TestTombstoneHasOnlyIDsAndTimes(t *testing.T) {
	life := Stamp{time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro(), NodeOf("fjord@192.0.2.1", 1_800_000_000)}
	h := Header{ID: "r", Life: Register[room.Config]{life, room.Config{RoomID: "r", MaxPeers: new(7)}}, Deleted: Register[bool]{At: life}, OnDisks: forever}
	ended := time.UnixMicro(life.Time).Add(time.Hour)
	tombstone := TombstoneOf(h, ended)
	if h.Life.Value.MaxPeers = nil; len(tombstone) > 50 || tombstone != TombstoneOf(h, ended) {
		t.Errorf("%d bytes: %q", len(tombstone), tombstone)
	}
}

// Whatever decodes is a room that has ended, and encodes to a tombstone with the same meaning.
func FuzzTombstone(f *testing.F) {
	random := rand.New(rand.NewPCG(3, 4))
	for range 8 {
		f.Add([]byte(TombstoneOf(endedHeader(random))))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		h, ended, err := Tombstone(data).Decode("r")
		if err != nil {
			return
		}
		again, at, err := TombstoneOf(h, ended).Decode("r")
		if h.Visible() || err != nil || !again.EndsAlike(&h) || again.First != h.First || !at.Equal(ended) {
			t.Fatalf("%+v, %s became %+v, %s: %v", h, ended, again, at, err)
		}
	})
}
