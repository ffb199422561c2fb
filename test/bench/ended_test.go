//go:build bench && linux

package bench

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/internal/testkit"
)

const (
	endedMeetings = 90_000
	endedLimit    = 30e6 // bytes of memory, and of disk
	warmUp        = 5000 // requests, so that the heap grows to the size at which the node collects it
	templateID    = "00000000-0000-4000-8000-000000000000"
)

// endedCost is that of a spanning node that serves requests, and the CPU time until it was ready.
type endedCost struct {
	memory, file int64
	cpu          time.Duration
}

func startSpanning(t *testing.T, binary, folder string) *testkit.Fjord {
	t.Helper()
	env := testkit.NewCluster(t).Env
	env["FJ_DIST_NODE_NAME"], env["FJ_ROOM_ROUTING"], env["FJ_RESOURCES_BASE_PATH"] = "fjord@localhost", "spanning", folder
	env["FJ_SECRET_KEY_BASE"], env["FJ_JOIN_KEY"] = rand.Text()+rand.Text()+rand.Text(), testkit.JoinKey
	f := testkit.StartFjord(t, testkit.FjordOptions{Binary: binary, Env: env})
	testkit.Within(t, time.Minute, "the node is ready", f.Ready)
	return f
}

func stateFileIn(t *testing.T, folder string) string {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(folder, statestore.Folder, "*.db"))
	if len(files) != 1 {
		t.Fatalf("state files: %q", files)
	}
	return files[0]
}

func measureStart(t *testing.T, folder string) endedCost {
	t.Helper()
	f := startSpanning(t, "", folder)
	cpu := cpuTime(t, f.Pid)
	for range warmUp {
		if status, body, err := f.Do(http.MethodGet, "/health", ""); status != http.StatusOK {
			t.Fatal(status, body, err)
		}
	}
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", f.Pid))
	anonymous := regexp.MustCompile(`RssAnon:\s+(\d+)`).FindSubmatch(status)
	if err != nil || anonymous == nil {
		t.Fatalf("no RssAnon: %v", err)
	}
	f.Stop(t)
	kilobytes, _ := strconv.ParseInt(string(anonymous[1]), 10, 64)
	file, err := os.Stat(stateFileIn(t, folder))
	if err != nil {
		t.Fatal(err)
	}
	return endedCost{kilobytes << 10, file.Size(), cpu}
}

func withStore(t *testing.T, folder string, use func(*statestore.Store) error) {
	t.Helper()
	store, err := statestore.Open(statestore.Options{Base: folder, Node: "fjord@localhost", Logger: slog.New(slog.DiscardHandler)})
	if err == nil {
		err = errors.Join(use(store), store.Sync(t.Context()), store.Close(t.Context()))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// recordsOfOne returns those of any group of a table.
func recordsOfOne(t *testing.T, folder string, table statestore.Table, prefix string) (group string, records map[string][]byte) {
	t.Helper()
	withStore(t, folder, func(store *statestore.Store) error {
		return store.Groups(table, func(name string, all []statestore.Record) error {
			if records == nil && bytes.HasPrefix([]byte(name), []byte(prefix)) {
				group, records = name, map[string][]byte{}
				for _, r := range all {
					records[r.Name] = bytes.Clone(r.Value)
				}
			}
			return nil
		})
	})
	if records == nil {
		t.Fatalf("the table %s has no group %q", table, prefix)
	}
	return group, records
}

// multiply writes copies of a group under random ids. Small commits fill the pages as a running node does.
func multiply(t *testing.T, folder string, table statestore.Table, group string, records map[string][]byte) {
	t.Helper()
	withStore(t, folder, func(store *statestore.Store) (err error) {
		for i := 0; i < endedMeetings && err == nil; i++ {
			id, copied := []byte((rand.Text() + rand.Text())[:len(templateID)]), map[string][]byte{}
			for name, value := range records {
				copied[name] = bytes.ReplaceAll(value, []byte(templateID), id)
			}
			if store.Update(table, string(id)+group[len(templateID):], copied); i%100 == 0 {
				err = store.Sync(t.Context())
			}
		}
		return err
	})
}

// TestBenchEndedMeetings starts a spanning node whose file has 90,000 copies of one meeting that has ended
// two days ago, and no events.
func TestBenchEndedMeetings(t *testing.T) {
	template, old, grown := t.TempDir(), t.TempDir(), t.TempDir()
	f := startSpanning(t, testkit.ReleaseBinary(t), template)
	f.MustPostRoom(t, `{"roomId":"`+templateID+`","persistent":true,"maxPeers":20}`)
	if status, body, err := f.Do(http.MethodDelete, "/room/"+templateID, ""); status != http.StatusNoContent {
		t.Fatal(status, body, err)
	}
	f.Kill(t)
	_, records := recordsOfOne(t, template, statestore.Records, templateID)
	records[""] = regexp.MustCompile(`"Ended":\d+`).ReplaceAll(records[""], fmt.Appendf(nil, `"Ended":%d`, time.Now().Add(-48*time.Hour).UnixMilli()))
	multiply(t, old, statestore.Records, templateID, records)

	empty := measureStart(t, t.TempDir())
	report := func(what string, c endedCost, limited bool) {
		memory, file, target := c.memory-empty.memory, c.file-empty.file, ""
		if limited {
			target = "≤ 30 MB"
		}
		row(what+": added anonymous memory", fmt.Sprintf("%.0f MB", float64(memory)/1e6), target)
		row("  added to the file", fmt.Sprintf("%.0f MB", float64(file)/1e6), target)
		row("  CPU time of the start", fmt.Sprintf("%.2f s", c.cpu.Seconds()), "")
		if limited && max(memory, file) > endedLimit {
			t.Errorf("%s: %d bytes of memory, and %d of disk", what, memory, file)
		}
	}
	row("empty node: anonymous memory, CPU time", fmt.Sprintf("%.0f MB, %.2f s", float64(empty.memory)/1e6, empty.cpu.Seconds()), "")
	report("first start, which makes the tombstones", measureStart(t, old), false)
	report("second start", measureStart(t, old), true)

	_, tombstone := recordsOfOne(t, old, statestore.Records, "")
	multiply(t, grown, statestore.Records, templateID, tombstone)
	report("file that has grown with the meetings", measureStart(t, grown), true)
	key, revocation := recordsOfOne(t, template, statestore.Revocations, templateID)
	multiply(t, grown, statestore.Revocations, key, revocation)
	report("the same with a revocation of join tokens each", measureStart(t, grown), false)
}
