package hls

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/mp4"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/testkit/hlscheck"
	"github.com/fjord-media/fjord/internal/testkit/seed"
)

// TestRunsContinueThePlaylist: a run is suspended, or crashes and loses its last save.
func TestRunsContinueThePlaylist(t *testing.T) {
	for _, o := range []streamOptions{{}, {window: 6}, {lowLatency: true}, {lowLatency: true, window: 50}} {
		random, playable := seed.Rand(t), 0
		var saved, lastButOne []byte
		o.playable = func() { playable++ }
		o.save = func(st state) { lastButOne = saved; saved, _ = json.Marshal(st) }
		s := testStream(t, t.TempDir(), o)
		addSegments(s, 4)
		var before *hlscheck.Playlist
		check := func() {
			p := fetchPlaylist(t, s, "")
			if before != nil {
				if err := p.Follows(before); err != nil {
					t.Fatal(err)
				}
			}
			before = p
		}
		for range 12 {
			orderly := random.IntN(3) > 0
			if check(); !orderly {
				addPart(s, mp4.Chunk{})
				saved, before = lastButOne, nil // its segments leave the playlist at once
			}
			var st state
			if err := json.Unmarshal(saved, &st); err != nil || len(saved) > component.MaxState/2 {
				t.Fatal(err, len(saved))
			}
			old := s
			s = testStream(t, t.TempDir(), o)
			s.restore(st, orderly)
			if orderly {
				check()
			}
			if s.next < old.next || s.init < old.init {
				t.Fatalf("%v follows %v", s.numbers(), old.numbers())
			}
			addPart(s, mp4.Chunk{Header: testHeader})
			for range 1 + random.IntN(5) {
				addSegments(s, 1)
				check()
			}
			sequence := before.Discontinuities
			for _, listed := range before.Segments {
				if listed.Discontinuity {
					sequence++
				}
			}
			if sequence != old.sequence+1 || playable != 1 {
				t.Fatalf("discontinuity %d follows %d; playable %d times", sequence, old.sequence, playable)
			}
		}
	}
}

func TestOtherMediaOfTheSameNameIsNotMerged(t *testing.T) {
	s := testStream(t, t.TempDir(), streamOptions{persistent: true})
	addSegments(s, 2)
	same, _ := readStored(s.disk.folder)
	if err := s.disk.admits(same, s.numbers()); err != nil {
		t.Error(err)
	}
	for _, number := range []int{1, 2} {
		if err := s.disk.admits([]*segment{{number: number, begun: time.Unix(1, 0)}}, s.numbers()); !errors.Is(err, spool.ErrConflict) {
			t.Errorf("segment %d: %v", number, err)
		}
	}
}

// onePeer is a node that counts its requests.
type onePeer struct {
	nodes.Cluster
	streams  Streams
	requests int
}

func (p *onePeer) Ask(ctx context.Context, _, _ string, args []byte) ([]byte, error) {
	p.requests++
	return p.streams.Answer(ctx, args)
}

func TestRelay(t *testing.T) {
	owner, s := &onePeer{}, testStream(t, t.TempDir(), streamOptions{})
	owner.streams.begin("r", s)
	addSegments(s, 3)
	s.add(mp4.Chunk{Data: bytes.Repeat([]byte("abc"), spool.ChunkSize), Duration: 0.5, EndsSegment: true})
	relay := &Relay{Nodes: owner}
	for _, name := range []string{spool.IndexName, spool.MediaName, spool.InitName(0), spool.SegmentName(3), spool.SegmentName(3), spool.SegmentName(9)} {
		if content(relay.Open(t.Context(), "a", true, "r", AnyLife, name, nil)) != content(s.open(t.Context(), name, nil)) {
			t.Errorf("%s differs", name)
		}
	}
	if owner.requests != 8 {
		t.Errorf("%d requests, want four for the large segment and one for each other file", owner.requests)
	}
	owner.streams.suspend("r", s)
	if _, status := relay.Open(t.Context(), "a", true, "r", AnyLife, spool.MediaName, nil); status != StatusMoved {
		t.Errorf("after a move: %d", status)
	}
	if _, status := relay.OpenStored(t.Context(), "a", "r", AnyLife, spool.MediaName); status != http.StatusNotFound {
		t.Errorf("without a stored stream: %d", status)
	}
}
