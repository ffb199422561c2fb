package mixed

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// A node that returns resumes the webhooks that another has adopted, so both have them.
func TestWaitingWebhooksCountOnce(t *testing.T) {
	for _, mode := range []string{"off", "spanning"} {
		t.Run(mode, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) { countWebhooksAfterACrash(t, newRecordLab(t, 3, mode)) })
		})
	}
}

func countWebhooksAfterACrash(t *testing.T, l recordLab) {
	listener, err := l.Clients.Listen("tcp", l.Clients.Addr()+":0")
	if err != nil {
		t.Fatal(err)
	}
	receiver := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	})}}
	receiver.Start()
	t.Cleanup(receiver.Close)
	l.launch(l.Nodes...)

	crashing, asked := l.Nodes[0], l.Nodes[1]
	for _, n := range l.Others(crashing) {
		crashing.Request(http.MethodPost, "/cluster/nodes/"+n.Name+"/cordon", "", nil)
	}
	for _, id := range []string{"a", "b", "c"} {
		crashing.Request(http.MethodPost, "/room", fmt.Sprintf(`{"roomId":%q,"webhookUrl":%q}`, id, receiver.URL), nil)
		crashing.Request(http.MethodDelete, "/room/"+id, "", nil)
	}
	time.Sleep(time.Second)
	crashing.Kill(t)
	time.Sleep(time.Minute)
	l.launch(crashing)
	time.Sleep(2 * overview.BacklogWarningAge)

	var view overview.View
	asked.Request(http.MethodGet, "/cluster/view", "", &view)
	if len(view.Backlogs) != 1 || (l.mode == "off" && len(view.Backlogs[0].Nodes) != 2) {
		t.Fatalf("the backlogs are %+v", view.Backlogs)
	}
	b := view.Backlogs[0]
	if b.Waiting != 6 || len(b.Rooms) != 3 || b.Rooms[0].Waiting != 2 || !strings.Contains(fmt.Sprint(view.Problems), "6 webhooks") {
		t.Errorf("the backlog is %+v, and the problems are %+v", b, view.Problems)
	}

	for _, step := range []struct {
		path, room string
		want       int
	}{{"retry", "", 6}, {"give_up", `,"roomId":"a"`, 2}, {"retry", "", 4}, {"give_up", "", 4}, {"retry", "", 0}} {
		var result struct{ Waiting int }
		asked.Request(http.MethodPost, "/webhooks/"+step.path, fmt.Sprintf(`{"receiver":%q%s}`, receiver.URL, step.room), &result)
		if result.Waiting != step.want {
			t.Errorf("%+v counts %d", step, result.Waiting)
		}
	}
}
