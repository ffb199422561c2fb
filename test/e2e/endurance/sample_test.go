//go:build e2e

package endurance

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

func get(t *testing.T, api *testkit.Fjord, path string) string {
	t.Helper()
	status, text, err := api.Do(http.MethodGet, path, "")
	if err != nil || status != http.StatusOK {
		t.Fatalf("GET %s%s: %d %.200s %v", api.API, path, status, text, err)
	}
	return text
}

func metricsPort(n *spanlab.Node) *testkit.Fjord {
	return testkit.ReachFrom(n.Host, "http://127.0.0.1:9568", nil)
}

// measure uses the file scratch for a copy of the node's state.
func measure(t *testing.T, n *spanlab.Node, scratch string) sample {
	t.Helper()
	get(t, metricsPort(n), "/debug/pprof/heap?gc=1") // so that the next collection empties sync.Pool
	// Unlike the metric, this profile has the size of the heap right after the collection.
	text := get(t, metricsPort(n), "/debug/pprof/heap?gc=1&debug=1") + get(t, metricsPort(n), "/metrics")
	metric := func(name string) (value float64) {
		_, rest, _ := strings.Cut(text, "\n"+name+" ")
		_, err := fmt.Sscan(rest, &value)
		if err != nil {
			t.Fatalf("%s does not report %s: %v", n.Name, name, err)
		}
		return value
	}
	reports := metric("fjord_report_bytes")
	if reports > reportMiB<<20 {
		t.Errorf("the call reports of %s take %.0f bytes, above FJ_REPORT_MEMORY", n.Name, reports)
	}
	s := sample{
		heap: (metric("# HeapAlloc =") - reports) / 1024, resident: metric("process_resident_memory_bytes") / 1024,
		goroutines: metric("go_goroutines"), descriptors: metric("process_open_fds"), stateFile: metric("fjord_state_file_bytes") / 1024,
	}
	// The file grows in large steps, so a leak shows much earlier in its contents.
	check(t, os.WriteFile(scratch, []byte(get(t, n.Fjord, "/backup")), 0o600))
	db, err := bbolt.Open(scratch, 0o600, &bbolt.Options{ReadOnly: true})
	check(t, err)
	defer db.Close()
	check(t, db.View(func(tx *bbolt.Tx) error {
		return tx.ForEach(func(name []byte, b *bbolt.Bucket) error {
			size := float64(bytesIn(b)) / 1024
			if string(name) == "events" {
				s[events] = size
			} else {
				s[bucketPrefix+string(name)] = size
				s[stateData] += size
			}
			return nil
		})
	}))
	return s
}

func bytesIn(b *bbolt.Bucket) (size int) {
	c := b.Cursor()
	for key, value := c.First(); key != nil; key, value = c.Next() {
		size += len(key) + len(value)
		if nested := b.Bucket(key); nested != nil {
			size += bytesIn(nested)
		}
	}
	return size
}
