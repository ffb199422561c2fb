package httpapi_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/room"
	clusternodes "github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/wire/history"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// pictured is a cluster in which one node misses another, and which has the rooms 0 to 999.
type pictured struct{}

var silentNodes = []clusternodes.Missing{{Node: "b@h", Code: clusternodes.CodeUnreachable, Reason: "the node does not respond"}}

func (pictured) Overview(context.Context) overview.View {
	since := time.Now()
	return overview.Merge([]overview.Report{{
		Node: overview.Node{Node: "a@h", Kind: "fjord", State: overview.NodeUp},
		Sees: []overview.Sighting{{Node: "b@h", State: overview.LinkDown, Since: &since, Missing: true, Reason: "not_registered"}},

		Backlogs: []overview.Backlog{{Receiver: "https://backend.test", Waiting: 1, LastError: "status 502", FailedAt: &since, Rooms: []overview.BacklogRoom{{RoomID: "r", Waiting: 1}}}},
	}})
}

func (pictured) retryWebhooks(context.Context, string) httpapi.WebhookRetry {
	return httpapi.WebhookRetry{Waiting: 1, MissingNodes: silentNodes}
}

func (p pictured) giveUpWebhooks(ctx context.Context, origin string, _ room.ID) httpapi.WebhookRetry {
	return p.retryWebhooks(ctx, origin)
}

func (pictured) RoomPage(_ context.Context, search string, offset, limit int) (int, []httpapi.NodeRoom, []clusternodes.Missing) {
	var found []httpapi.NodeRoom
	for i := range 1000 {
		if id := fmt.Sprintf("%03d", i); strings.Contains(id, search) {
			found = append(found, httpapi.NodeRoom{Node: "a@h", Address: "a.test", Room: room.Room{ID: room.ID(id)}})
		}
	}
	from := min(offset, len(found))
	return len(found), found[from:min(from+limit, len(found))], silentNodes
}

func (pictured) History(_ context.Context, after time.Time) ([]history.Report, []clusternodes.Missing) {
	h := history.New("peers", "cpu")
	h.Mark("started")
	h.Record(time.Now(), map[string]float64{"peers": 3})
	return []history.Report{h.After(after)}, silentNodes
}

func (pictured) Peers(_ context.Context, offset, limit int) (overview.PeerList, []clusternodes.Missing) {
	loss := 0.2
	bad, silent := overview.Peer{Peer: "a", LossIn: &loss, Path: "tcp", Layers: map[string]int{"h": 1}}, overview.Peer{Peer: "b", NoMedia: true}
	bad.Judge()
	silent.Judge()
	return overview.PeerPage([]overview.PeerList{{Total: 1, Peers: []overview.Peer{bad}}, {Total: 1, Peers: []overview.Peer{silent}}}, offset, limit), silentNodes
}

// TestRoomPages: which part of the rooms is asked for, and what cannot be.
func TestRoomPages(t *testing.T) {
	api := newTestAPI(func(o *httpapi.Options) { o.RoomPages = pictured{} })
	for query, want := range map[string]string{
		"":                             `"total":1000,"rooms":[{"node":"a@h","address":"a.test","room":{`,
		"?search=99&offset=18&limit=1": `"total":19,"rooms":[{"node":"a@h","address":"a.test","room":{"components":[],"config":{`,
		"?offset=1000":                 `"total":1000,"rooms":[]`,
		"?limit=0":                     `Expected limit to be a whole number from 1 to 500, got: 0`,
		"?offset=-1":                   `Expected offset to be a whole number from 0 to 1000000`,
		"?limit=9999999999999999999":   `Expected limit to be`,
	} {
		answer := drive(t, api, http.MethodGet, "/cluster/rooms"+query, "")
		text, err := io.ReadAll(answer.Body)
		if err != nil {
			t.Fatal(err)
		}
		body := string(text)
		refused := strings.HasPrefix(want, "Expected")
		if !strings.Contains(body, want) || refused != (answer.StatusCode == http.StatusBadRequest) {
			t.Errorf("%s: status %d, %s", query, answer.StatusCode, body)
		}
	}
}
