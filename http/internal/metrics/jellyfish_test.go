package metrics

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

type replacing bool

func (replacing) Usage() room.Usage         { return room.Usage{Rooms: 2} }
func (replacing) Links() []LinkStats        { return nil }
func (r replacing) ReplacesJellyfish() bool { return bool(r) }

func TestJellyfishNames(t *testing.T) {
	meter := NewMeter()
	meter.Notify(room.RoomCreated{ID: "a"})
	for _, wanted := range []bool{false, true} {
		w := httptest.NewRecorder()
		New(replacing(wanted), meter, NewTraffic()).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
		for _, series := range []string{ // all that Jellyfish 0.5.0 exports under its name
			"rooms 2", `room_peers{room_id="a"} 0`, "room_peer_time_total_seconds{", "room_duration_seconds{",
			"room_peer_connects_total{", "room_peer_disconnects_total{", "room_peer_crashes_total{",
			"traffic_ingress_webrtc_total_bytes ", "traffic_egress_webrtc_total_bytes ", "traffic_ingress_http_total_bytes ", "traffic_egress_http_total_bytes ",
		} {
			if body := w.Body.String(); strings.Contains(body, "\njellyfish_"+series) != wanted || !strings.Contains(body, "\nfishjam_"+series) {
				t.Errorf("Jellyfish's names %t: wrong names for %s", wanted, series)
			}
		}
	}
}
