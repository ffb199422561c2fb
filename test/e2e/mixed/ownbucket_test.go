//go:build e2e

package mixed

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// rejectOwnBucket gives a node a bucket that rejects its key.
func (l *serviceLab) rejectOwnBucket(n *spanlab.Node) {
	l.t.Helper()
	listener, err := l.Clients.Listen("tcp", l.Clients.Addr()+":0")
	if err != nil {
		l.t.Fatal(err)
	}

	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		_, _ = w.Write([]byte("<Error><Code>InvalidAccessKeyId</Code></Error>"))
	})}}
	server.Start()
	l.t.Cleanup(server.Close)

	n.Env["FJ_S3_ENDPOINT"], n.Env["FJ_S3_BUCKET"], n.Env["FJ_S3_REGION"] = server.URL, "media", "us-east-1"
	n.Env["FJ_S3_ACCESS_KEY_ID"], n.Env["FJ_S3_SECRET_ACCESS_KEY"] = "id", hiddenSecret
}

func TestBackendLearnsOfAWrongKeyForTheNodesBucket(t *testing.T) {
	t.Parallel()
	const cause = "FJ_S3_ACCESS_KEY_ID was rejected"
	l := newServiceLab(t, 1, standalone, nil)
	n := l.Nodes[0]
	l.rejectOwnBucket(n)
	l.launch(n)
	testkit.Within(t, spanlab.Limit, "the node has tested its bucket", func() bool { return len(n.Matches(cause)) > 0 })

	l.twirp(n, "RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
	l.Join(n, "talk", spanlab.Audio("voice"))
	l.twirp(n, startEgress, audioFile(""), http.StatusOK, cause)

	want := []string{"egress_started STARTING", "egress_updated ACTIVE", "egress_updated ACTIVE"}
	testkit.Within(t, time.Minute, "a webhook reports the problem", func() bool { return slices.Equal(l.webhooks(), want) })
	l.twirp(n, "Egress/ListEgress", `{}`, http.StatusOK, cause)
}
