package httpapi

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fjord-media/fjord/internal/room"
)

// TestMetricNames compares names, labels, types and help of the original's
// metrics with the golden file.
func TestMetricNames(t *testing.T) {
	m, traffic := NewMeter(), NewTraffic()
	m.Notify(room.RoomCreated{ID: "a"})
	api := New(Options{Rooms: emptyRooms{}, Token: "t", Traffic: traffic})
	for _, path := range []string{"/health", "/room/x"} {
		r := httptest.NewRequest(http.MethodGet, path, nil)
		r.Header.Set("Authorization", "Bearer t")
		api.ServeHTTP(httptest.NewRecorder(), r)
	}
	w := httptest.NewRecorder()
	NewMetrics(noStats{}, m, traffic).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	body, _ := io.ReadAll(w.Result().Body)
	own := regexp.MustCompile(`^(# (HELP|TYPE) )?(fishjam|vm|phoenix)_`)
	var got []string
	for line := range strings.Lines(string(body)) {
		if own.MatchString(line) {
			line = strings.TrimSpace(line)
			if !strings.HasPrefix(line, "#") {
				line = line[:strings.LastIndexByte(line, ' ')]
			}
			got = append(got, strings.TrimSpace(line))
		}
	}
	slices.Sort(got)
	golden, err := os.ReadFile("../testdata/metrics/original.txt")
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(strings.Split(strings.TrimSpace(string(golden)), "\n"), got); diff != "" {
		t.Error(diff)
	}
	for _, want := range []string{`fishjam_traffic_ingress_http_total_bytes [1-9]`, `fishjam_traffic_egress_http_total_bytes [1-9]`, `fjord_http_requests_total 2\b`} {
		if !regexp.MustCompile("(?m)^" + want).Match(body) {
			t.Errorf("traffic was not counted: no %s", want)
		}
	}
}

// emptyRooms has no room.
type emptyRooms struct{ room.Service }

func (emptyRooms) Get(context.Context, room.ID) (room.Room, error) {
	return room.Room{}, room.ErrNotFound
}

type noStats struct{}

func (noStats) Usage() room.Usage       { return room.Usage{Rooms: 2} }
func (noStats) ReplacesJellyfish() bool { return false }
func (noStats) Links() []LinkStats      { return nil }
