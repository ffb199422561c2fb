package egress

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/room"
)

// otherNode is a cluster whose only other node gives one response.
type otherNode struct {
	nodes.Cluster
	err error
}

func (n otherNode) AskAll(context.Context, string, []byte) []nodes.Reply {
	return []nodes.Reply{{Node: "old", Err: n.err}}
}

func fileIn(s3 *lkpb.S3Upload) request {
	return readRequest(&lkpb.RoomCompositeEgressRequest{RoomName: "talk", FileOutputs: []*lkpb.EncodedFileOutput{{Output: &lkpb.EncodedFileOutput_S3{S3: s3}}}})
}

func TestRequestsBesideAnOlderNode(t *testing.T) {
	for _, c := range []struct {
		s3   *lkpb.S3Upload
		has  room.Component
		want string
	}{
		{s3: &lkpb.S3Upload{Bucket: "media", AccessKey: "a"}, has: room.Component{Type: "rtmp"}},
		{s3: &lkpb.S3Upload{Bucket: "media", Endpoint: "http://127.0.0.1/"}},
		{has: room.Component{Type: "recording", Properties: map[string]any{component.Waiting: true}}},
		{has: room.Component{Type: "recording"}, want: "already has a recording"},
		{s3: &lkpb.S3Upload{Bucket: "media"}, want: "no keys"},
		{s3: &lkpb.S3Upload{Bucket: "media", AccessKey: "a", Endpoint: "127.0.0.1/s3"}, want: "has a path"},
		{s3: &lkpb.S3Upload{Bucket: "media", AccessKey: "a", Tagging: "a=b"}, want: "tagging"},
	} {
		for response, refuses := range map[error]bool{nil: false, nodes.ErrFishjam: false, nodes.ErrUnsupported: c.want != ""} {
			a := API{Tracker: &Tracker{options: Options{Records: sharedrecord.Options{Nodes: otherNode{err: response}}}}}
			err := a.checkReleases(t.Context(), room.Room{Components: []room.Component{c.has}}, fileIn(c.s3))
			if text := fmt.Sprint(err); refuses != (err != nil) || refuses && (!strings.Contains(text, c.want) || !strings.HasSuffix(text, "upgrade old")) {
				t.Errorf("%+v beside a node that responds with %v: %v", c, response, err)
			}
		}
	}
}

func TestHeadersReachTheUpload(t *testing.T) {
	_, configs, err := fileIn(&lkpb.S3Upload{Bucket: "media", Metadata: map[string]string{"a": "b&c"}, Tagging: "d=e", ContentDisposition: "inline"}).plan("RM_1", nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := store.HeadersOf(configs[0].Options["credentials"]); got != (store.Headers{Metadata: "a=b%26c", Tagging: "d=e", ContentDisposition: "inline"}) {
		t.Errorf("%+v", got)
	}
}

func TestGoogleBesideAnOlderNode(t *testing.T) {
	a := API{Tracker: &Tracker{options: Options{Records: sharedrecord.Options{Nodes: otherNode{err: nodes.ErrUnsupported}}}}}
	file := &lkpb.EncodedFileOutput{Output: &lkpb.EncodedFileOutput_Gcp{Gcp: &lkpb.GCPUpload{}}}
	err := a.checkReleases(t.Context(), room.Room{}, readRequest(&lkpb.RoomCompositeEgressRequest{FileOutputs: []*lkpb.EncodedFileOutput{file}}))
	if !strings.Contains(fmt.Sprint(err), "gcp, which needs Fjord 0.8.0 on every node: upgrade old") {
		t.Error(err)
	}
}
