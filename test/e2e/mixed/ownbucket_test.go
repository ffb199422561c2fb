//go:build e2e

package mixed

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/s3model"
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

func TestProjectsShareTheNodesBucketUnderTheirOwnPrefixes(t *testing.T) {
	t.Parallel()
	l := &clinicLab{&meetingsLab{serviceLab: newServiceLab(t, 1, standalone, map[string]string{"FJ_COMPONENTS_USED": "recording"})}}
	n, bucket := l.node(0), s3model.New(s3model.Kind{})
	n.Env["FJ_S3_ENDPOINT"], n.Env["FJ_S3_BUCKET"], n.Env["FJ_S3_REGION"] = serveStore(t, l.Clients, bucket), s3model.Bucket, "us-east-1"
	n.Env["FJ_S3_ACCESS_KEY_ID"], n.Env["FJ_S3_SECRET_ACCESS_KEY"] = "id", hiddenSecret
	l.launch(n)

	a, b := l.addClinic("a", ""), l.addClinic("b", "")
	for _, r := range []struct {
		by                   clinic
		room, option, folder string
	}{
		{a, "file", `"filePath":"visits/same"`, a.ID + "/visits/same.ogg"},
		{a, "prefix", `"pathPrefix":"calls"`, a.ID + "/calls/"},
		{b, "equal", `"filePath":"visits/same"`, b.ID + "/visits/same.ogg"},
		{b, "foreign-file", `"filePath":"/` + a.ID + `/visits/same"`, b.ID + "/" + a.ID + "/visits/same.ogg"},
		{b, "foreign-prefix", `"pathPrefix":"` + a.ID + `/calls"`, b.ID + "/" + a.ID + "/calls/"},
	} {
		l.send(n, r.by.Key, `POST /room {"roomId":"`+r.room+`"}`, http.StatusCreated)
		l.send(n, r.by.Key, "POST /room/"+r.room+`/component {"type":"recording","options":{"meetingFile":true,"audioOnly":true,`+r.option+`}}`, http.StatusCreated)
		l.Join(n, r.by.ID+"--"+r.room, spanlab.Audio("voice"))
		l.Join(n, r.by.ID+"--"+r.room).Sees("voice")
		time.Sleep(time.Second) // the length of the recording

		l.send(n, r.by.Key, "DELETE /room/"+r.room, http.StatusNoContent)
		testkit.Within(t, time.Minute, "the bucket has "+r.folder, func() bool {
			return slices.ContainsFunc(bucket.Writes(), func(w s3model.Write) bool {
				return w.Status == http.StatusOK && strings.HasPrefix(w.Key, r.folder) && strings.HasSuffix(w.Key, ".ogg")
			})
		})
	}

	for _, w := range bucket.Writes() {
		isOfA := strings.HasPrefix(w.Key, a.ID+"/") && !strings.Contains(w.Key, b.ID)
		if strings.HasSuffix(w.Key, ".ogg") && !isOfA && !strings.HasPrefix(w.Key, b.ID+"/") {
			t.Errorf("the bucket has %s", w.Key)
		}
	}
	l.send(n, a.Key, "GET /events", http.StatusOK, "s3://media/"+a.ID, "!"+b.ID)
	l.send(n, b.Key, "GET /events", http.StatusOK, "s3://media/"+b.ID, "!s3://media/"+a.ID)
	l.send(n, b.Key, "GET /local-recording?room="+a.ID+"--file", http.StatusOK, `"total":0`)
}
