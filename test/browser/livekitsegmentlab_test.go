//go:build e2e

package browser

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/minio/minio-go/v7/pkg/signer"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/hlscheck"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// segmentLab has a room in which Chromium sends a numbered beep and a flash in each second, a real S3 server,
// and a backend with LiveKit's SDK.
type segmentLab struct {
	*lkLab
	bucket       *testkit.Bucket
	ana, backend *page
	address      string // of the clients' machine
}

// egressInfo is the JSON of LiveKit's EgressInfo.
type egressInfo struct {
	EgressID, Status, Error, Details string
	FileResults                      []struct{ Filename string }
	SegmentResults                   []struct {
		PlaylistName, LivePlaylistName, PlaylistLocation, LivePlaylistLocation string

		Duration     int64 `json:",string"`
		Size         int64 `json:",string"`
		SegmentCount int   `json:",string"`
		StartedAt    int64 `json:",string"`
		EndedAt      int64 `json:",string"`
	}
}

func startSegmentLab(t *testing.T, nodes int) *segmentLab {
	t.Helper()
	testkit.NeedTools(t, "ffmpeg")
	l := &segmentLab{bucket: testkit.StartBucket(t)}
	l.lkLab = startLiveKit(t, lkSetup{nodes: nodes, env: map[string]string{"FJ_COMPONENTS_USED": "hls recording", "FJ_MIN_FREE_DISK": "0", "FJ_DRAIN_TIMEOUT": "60"}})
	l.address, _, _ = net.SplitHostPort(spanlab.Balancer)

	m := &meeting{t: t, node: l.Nodes[0].Fjord}
	m.room = m.node.MustPostRoom(t, `{"roomId":"talk"}`).ID
	l.ana = l.runtime("chromium").open(t, ownSDK, "Ana")
	m.invite().enter(l.ana, map[string]any{"reconnect": true})
	l.ana.call("publish", map[string]any{"kind": "audio", "flashes": true, "pitches": beepPitches}, nil)
	l.ana.camera(map[string]any{"flashes": true, "pitches": beepPitches, "width": 160, "height": 90})

	l.backend = l.runtime("node").openProgram(t, "livekit/segments.mjs", "livekit-server-sdk", "backend")
	l.backend.call("configure", map[string]any{"credentials": []string{lkKey, lkSecret}}, nil)
	return l
}

// storeLink is a way to the bucket that can have an outage.
type storeLink struct {
	*link
	down atomic.Bool
	s3   map[string]any // for a request
}

func (l *segmentLab) linkToStore(port string) *storeLink {
	s := &storeLink{s3: map[string]any{
		"endpoint": "http://" + l.address + ":" + port, "accessKey": testkit.BucketKey, "secret": testkit.BucketSecret, "bucket": testkit.BucketName,
	}}
	listener, err := l.Clients.Listen("tcp", l.address+":"+port)
	if err != nil {
		l.t.Fatal(err)
	}

	s.link = startLink(l.t, listener, func() (net.Conn, error) {
		if s.down.Load() {
			return nil, errors.New("outage")
		}
		return new(net.Dialer).DialContext(l.t.Context(), "tcp", strings.TrimPrefix(l.bucket.URL, "http://"))
	})
	return s
}

func (s *storeLink) fail() {
	s.down.Store(true)
	s.cut()
}

// serveBucket lets players read the private bucket, as a CDN does. It checks each playlist that they get,
// and returns its URL on their machine and on this one.
func (l *segmentLab) serveBucket() (players, here string) {
	store, _ := url.Parse(l.bucket.URL + "/" + testkit.BucketName)
	proxy := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(store)
			r.Out.Header = http.Header{"X-Amz-Content-Sha256": {"UNSIGNED-PAYLOAD"}}
			r.Out = signer.SignV4(*r.Out, testkit.BucketKey, testkit.BucketSecret, "", "us-east-1")
		},
		Transport: &hlscheck.Transport{T: l.t},
		ModifyResponse: func(r *http.Response) error {
			if r.StatusCode != http.StatusOK {
				l.t.Errorf("a player gets %s for %s", r.Status, r.Request.URL.Path)
			}
			r.Header.Set("Access-Control-Allow-Origin", "*")
			r.Header.Set("Cache-Control", "no-cache")
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }, // players abort requests
	}

	listener, err := l.Clients.Listen("tcp", l.address+":9600")
	if err != nil {
		l.t.Fatal(err)
	}
	remote, local := &httptest.Server{Listener: listener, Config: &http.Server{Handler: proxy}}, httptest.NewServer(proxy)
	remote.Start()
	l.t.Cleanup(remote.Close)
	l.t.Cleanup(local.Close)
	return remote.URL, local.URL
}

// ask calls a function of livekit/segments.mjs for a node.
func (l *segmentLab) ask(n *spanlab.Node, function string, args map[string]any) (info egressInfo) {
	l.t.Helper()
	args["url"] = "http://" + n.Address
	l.backend.call(function, args, &info)
	return info
}

func (l *segmentLab) await(n *spanlab.Node, e egressInfo, what string, holds func(egressInfo) bool) (info egressInfo) {
	l.t.Helper()
	testkit.Within(l.t, mediaLimit, what, paced(func() bool {
		if info = l.ask(n, "get", map[string]any{"egressId": e.EgressID}); info.Error != "" {
			l.t.Fatalf("%+v", info)
		}
		return holds(info)
	}))
	return info
}

func (l *segmentLab) awaitStatus(n *spanlab.Node, e egressInfo, status string) egressInfo {
	l.t.Helper()
	return l.await(n, e, "the egress is "+status, func(info egressInfo) bool { return info.Status == "EGRESS_"+status })
}

// stored reads a playlist from the bucket's folder, and returns the size of its segments, which must all be there.
func (l *segmentLab) stored(key string) (p *hlscheck.Playlist, size int64) {
	l.t.Helper()
	text, err := os.ReadFile(filepath.Join(l.bucket.Folder, key))
	if errors.Is(err, os.ErrNotExist) {
		return &hlscheck.Playlist{}, 0
	}
	if p, err = hlscheck.Parse(string(text)); err != nil {
		l.t.Fatalf("%s: %v\n%s", key, err, text)
	}

	for _, s := range p.Segments {
		if s.Map != "" {
			l.object(key, s.Map)
		}
		size += l.object(key, s.URI).Size()
	}
	return p, size
}

func (l *segmentLab) object(playlist, uri string) os.FileInfo {
	l.t.Helper()
	name, _ := url.PathUnescape(uri)
	info, err := os.Stat(filepath.Join(l.bucket.Folder, path.Dir(playlist), name))
	if err != nil {
		l.t.Fatalf("%s names a file that is not stored: %v", playlist, err)
	}
	return info
}

// awaitMore returns when a playlist has grown by some segments.
func (l *segmentLab) awaitMore(key string, segments int) {
	l.t.Helper()
	before, _ := l.stored(key)
	testkit.Within(l.t, 2*mediaLimit, key+" grows", paced(func() bool {
		now, _ := l.stored(key)
		return len(now.Segments) >= len(before.Segments)+segments
	}))
}
