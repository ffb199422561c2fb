package roomstore

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// open takes the name of a sample, or "" for an empty file.
func open(t *testing.T, sample string) Rooms {
	t.Helper()
	base := t.TempDir()
	if sample != "" {
		must(t, os.CopyFS(filepath.Join(base, statestore.Folder), os.DirFS("../../../testdata/formats/"+sample)))
	}
	store, err := statestore.Open(statestore.Options{Base: base, Logger: slog.New(slog.DiscardHandler)})
	must(t, err)
	t.Cleanup(func() { _ = store.Close(t.Context()) })
	return Rooms{Store: store}
}

func table(t *testing.T, r Rooms, name statestore.Table) map[string]map[string][]byte {
	t.Helper()
	must(t, r.Store.Sync(t.Context()))
	groups := map[string]map[string][]byte{}
	must(t, r.Store.Groups(name, func(id string, records []statestore.Record) error {
		groups[id] = map[string][]byte{}
		for _, record := range records {
			groups[id][record.Name] = bytes.Clone(record.Value)
		}
		return nil
	}))
	return groups
}

// The file has the first writes of Migrate after a kill: for each room its new form, and then the removal of the old.
func TestMigrationResumesAfterEachWrite(t *testing.T) {
	const sample = "state-1/full-standalone"
	whole := open(t, sample)
	old, err := Version1(whole.Store)
	must(t, err)
	now := time.UnixMicro(old[0].Life).Add(time.Minute)
	n, err := whole.Migrate(t.Context(), now)
	want := table(t, whole, statestore.Records)
	if err != nil || n < 4 || len(want) != n {
		t.Fatalf("%d rooms became %d: %v", n, len(want), err)
	}
	for writes := range 2*n + 1 {
		r := open(t, sample)
		for i := range writes {
			if id := old[i/2].Config.RoomID; i%2 == 0 {
				r.Replace(id, want[string(id)])
			} else {
				r.Store.Drop(statestore.LocalRoomsV1, string(id))
			}
		}
		must(t, r.Store.Sync(t.Context()))
		_, err := r.Migrate(t.Context(), now)
		if err != nil || !reflect.DeepEqual(table(t, r, statestore.Records), want) || r.Store.HasRecords(statestore.LocalRoomsV1) {
			t.Errorf("after %d writes, the rooms differ: %v", writes, err)
		}
	}
}

func TestPruneDropsExpiredAndOldestTombstones(t *testing.T) {
	r, now := open(t, ""), time.Now()
	for i, needed := range []time.Duration{time.Hour, time.Hour, time.Hour, time.Minute} {
		id, ended := room.ID(fmt.Sprint(i)), now.Add(time.Duration(i)*time.Second)
		h := roomrecord.EndedHeader(id, roomrecord.Stamp{Time: now.UnixMicro(), Node: roomrecord.Local})
		h.OnDisks = now.Add(needed).UnixMilli()
		r.End(h, ended)
	}
	must(t, r.Store.Sync(t.Context()))
	must(t, r.Prune(now.Add(2*time.Minute), 2))
	var left []string
	for id := range table(t, r, statestore.Records) {
		left = append(left, id)
	}
	if slices.Sort(left); !slices.Equal(left, []string{"1", "2"}) {
		t.Error(left)
	}
}
