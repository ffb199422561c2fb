package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/state/nodes"
)

// testCatalog has the streams of the room id "r".
type testCatalog struct {
	streams []FoundStream
	refuses func() bool
	sized   int
}

func (c *testCatalog) List(room string) (list []Stream) {
	for _, s := range c.streams {
		if room == "r" {
			list = append(list, s.Stream)
		}
	}
	return list
}

func (c *testCatalog) Find(room, id string) (FoundStream, bool) {
	for _, s := range c.streams {
		if room == "r" && s.ID == id {
			return s, true
		}
	}
	return FoundStream{}, false
}

func (c *testCatalog) Size(_, id string) int64 {
	c.sized++
	return int64(len(id))
}

func (c *testCatalog) Delete(_, id string) error {
	if c.refuses != nil && c.refuses() {
		return ErrInUse
	}
	c.streams = slices.DeleteFunc(c.streams, func(s FoundStream) bool { return s.ID == id })
	return nil
}

// storedAt is a stream that has ended at a second.
func storedAt(id string, second int64, lives ...int64) FoundStream {
	ended := time.Unix(second, 0)
	return FoundStream{ID: id, Scope: -second, Lives: lives, Ended: ended, State: Finished, Written: ended}
}

// stores gives a node some streams, the oldest first.
func (n *testNode) stores(streams ...FoundStream) *testCatalog {
	c := &testCatalog{streams: streams}
	n.stream("r")
	n.Catalog, n.Life = c, func(string) (int64, bool) { return c.streams[len(c.streams)-1].Lives[0], false }
	return c
}

func TestEachStreamIsListedOnce(t *testing.T) {
	archive, a, b, c, _ := threeNodes(t)
	own := a.stores(storedAt("x", 1, 5), storedAt("yy", 3, 5))
	b.stores(storedAt("x", 1, 5), storedAt("zzz", 2, 7))
	c.stream("r") // it cannot tell its streams apart
	archive.Own, archive.Routed = a.Node, true

	var got []string
	for offset := range 5 {
		page := archive.ListStreams(t.Context(), "", offset, 1)
		for _, s := range page.Streams {
			got = append(got, fmt.Sprint(s.ID, " on ", s.Node, " has ", s.Size, " of ", page.Total))
		}
	}
	if want := []string{" on c has 0 of 4", "yy on a has 2 of 4", "zzz on b has 3 of 4", "x on a has 1 of 4"}; !slices.Equal(got, want) || own.sized != 2 {
		t.Errorf("the pages have %q, for which this node has measured %d streams", got, own.sized)
	}
}

func TestStreamByIDNeedsOnlyItsNode(t *testing.T) {
	archive, a, b, c, _ := threeNodes(t)
	own, other := a.stores(storedAt("x", 1, 5)), b.stores(storedAt("x", 1, 5), storedAt("y", 2, 7))
	archive.Own, c.err = a.Node, nodes.ErrSilent

	for id, address := range map[string]string{"x": "a:1", "y": "b:1"} {
		if found, err := archive.FindStream(t.Context(), "r", id); found.Address != address || found.Scope >= 0 {
			t.Errorf("%s is %+v: %v", id, found, err)
		}
	}

	expect(t, "with its copy", archive.DeleteStreamByID(t.Context(), "r", "x", false), nil)
	if len(own.streams) != 0 || len(other.streams) != 1 {
		t.Errorf("the nodes have %v and %v", own.streams, other.streams)
	}

	for failure, want := range map[error]error{nodes.ErrSilent: ErrNodeFailed, nodes.ErrUnsupported: fs.ErrNotExist, nil: fs.ErrNotExist} {
		c.err = failure
		_, err := archive.FindStream(t.Context(), "r", "x")
		expect(t, "finding a missing one", err, want)
		expect(t, "deleting it", archive.DeleteStreamByID(t.Context(), "r", "x", true), want)
	}

	c.err = nil
	expect(t, "under another room id", archive.DeleteStreamByID(t.Context(), "other", "y", true), fs.ErrNotExist)
}

func TestRefusedDeletionOfOneStream(t *testing.T) {
	archive, a, b, _, _ := threeNodes(t)
	own, other := a.stores(storedAt("x", 1, 5)), b.stores(storedAt("x", 1, 5))
	archive.Own = a.Node

	other.streams[0].State = Running
	expect(t, "running", archive.DeleteStreamByID(t.Context(), "r", "x", true), ErrRunning)
	other.streams[0].State = Uploading
	expect(t, "uploading", archive.DeleteStreamByID(t.Context(), "r", "x", false), ErrUploading)
	if len(own.streams)+len(other.streams) != 2 {
		t.Error("a refused request has deleted a copy")
	}

	own.refuses = func() bool { return true }
	expect(t, "in use", archive.DeleteStreamByID(t.Context(), "r", "x", true), ErrNodeFailed)
	if len(other.streams) > 0 {
		t.Error("force has not deleted the one that waits for its upload")
	}
}

func TestWriterOfASharedDiskDeletesFirst(t *testing.T) {
	archive, _, b, c, _ := threeNodes(t)
	reader, writer := b.stores(storedAt("x", 1, 5)), c.stores(storedAt("x", 1, 5))
	c.live, reader.refuses = true, func() bool { return len(writer.streams) > 0 }
	expect(t, "deletion", archive.DeleteStreamByID(t.Context(), "r", "x", false), nil)
}

func TestRoomIDOfSeveralRoomsNamesNoStream(t *testing.T) {
	for name, c := range map[string]struct {
		earlier, later []int64
		isOneRoom      bool
	}{
		"two rooms":   {[]int64{5}, []int64{7}, false},
		"one room":    {[]int64{7}, []int64{7}, true},
		"merged ones": {[]int64{5}, []int64{7, 5}, true},
	} {
		archive, a, b, _, _ := threeNodes(t)
		a.stores(storedAt("x", 1, c.earlier...))
		b.stores(storedAt("y", 2, c.later...))
		archive.Own, archive.Routed = a.Node, true

		_, life, err := archive.LatestStream(t.Context(), "r")
		several, isRefused := errors.AsType[*SeveralRoomsError](err)
		if isRefused == c.isOneRoom || (c.isOneRoom && life != 7) || (isRefused && several.Streams[0].Node+several.Streams[1].ID != "bx") {
			t.Errorf("%s: life %d, %+v", name, life, err)
		}
	}
}

func TestLatestStreamWhileANodeIsDown(t *testing.T) {
	archive, _, b, c, _ := threeNodes(t)
	b.stores(storedAt("x", 1, 5))
	archive.Routed, c.err = true, nodes.ErrSilent

	for last, want := range map[int64]error{0: ErrNodeFailed, 5: nil, 7: ErrNodeFailed} {
		archive.LastLife = func(context.Context, string) int64 { return last }
		_, _, err := archive.LatestStream(t.Context(), "r")
		expect(t, fmt.Sprint("if the id's last life is ", last), err, want)

		_, _, err = archive.LatestStream(t.Context(), "other")
		expect(t, "without any stream", err, ErrNodeFailed)
	}

	archive.LastLife = nil
	for since, want := range map[time.Time]error{{}: ErrNodeFailed, time.Unix(0, 0): nil, time.Unix(2, 0): ErrNodeFailed} {
		archive.AwaySince = func(string) time.Time { return since }
		_, _, err := archive.LatestStream(t.Context(), "r")
		expect(t, fmt.Sprint("if the node is down since ", since), err, want)
	}
}

func TestStreamExpiresAlone(t *testing.T) {
	archive, a, b, _, _ := threeNodes(t)
	running, uploading := storedAt("running", 1, 5), storedAt("uploading", 1, 5)
	running.State, uploading.State = Running, Uploading
	own := a.stores(storedAt("old", 1, 5), running, uploading, storedAt("young", 3, 5))
	archive.Own, b.err = a.Node, nodes.ErrSilent

	for _, isInUse := range []bool{true, false} {
		own.refuses = func() bool { return isInUse }
		for _, s := range slices.Clone(own.streams) {
			if deleted, err := archive.ExpireStream("r", s.ID, time.Unix(2, 0)); err != nil || deleted != (s.ID == "old" && !isInUse) {
				t.Errorf("%s, in use %t: deleted %t, %v", s.ID, isInUse, deleted, err)
			}
		}
	}
}
