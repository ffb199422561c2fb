//go:build e2e

package browser

import (
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

func TestLiveKitEgressToGoogle(t *testing.T) {
	overlap(t, light)
	testkit.NeedTools(t, "ffmpeg")
	for nodes := 1; nodes <= 2; nodes++ {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) { recordToGoogle(t, nodes) })
	}
}

func recordToGoogle(t *testing.T, nodes int) {
	google := testkit.StartGoogleStorage(t)
	host, _, _ := net.SplitHostPort(spanlab.Balancer)
	store, hooks := host+":9500", "http://"+host+":9400"
	google.TokenURL = "http://" + store + "/token"

	l := startLiveKit(t, lkSetup{nodes: nodes, env: map[string]string{
		"FJ_COMPONENTS_USED": "recording hls", "FJ_MIN_FREE_DISK": "0", "FJ_LIVEKIT_WEBHOOK_URL": hooks, "FJ_LOG_LEVEL": "debug",
		"FJ_GCP_STORAGE_URL": "http://" + store + "/", "FJ_GCP_TOKEN_URL": google.TokenURL,
	}})
	listener, err := l.Clients.Listen("tcp", store)
	if err != nil {
		t.Fatal(err)
	}
	startLink(t, listener, func() (net.Conn, error) {
		return new(net.Dialer).DialContext(t.Context(), "tcp", strings.TrimPrefix(google.URL, "http://"))
	})

	processes := startBridge(t, "node", lkProcesses, l.Clients)
	t.Cleanup(processes.close)
	backend := processes.openProgram(t, "livekit/trackegress.mjs", "livekit-server-sdk", "applications")
	backend.call("listen", map[string]any{"url": "http://" + l.Nodes[0].Address, "credentials": []string{lkKey, lkSecret}, "hookOrigin": hooks}, nil)

	// The nodes have stored the account by the time that they upload.
	const keyText = "PRIVATE KEY"
	disks := filepath.Dir(t.TempDir()) // each process has its folder there
	google.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.HasPrefix(r.URL.Path, "/upload/") {
			expectInNoFile(t, disks, keyText)
		}
		return false
	})

	var said string
	gcp := map[string]string{"bucket": testkit.BucketName, "credentials": google.Account}
	backend.call("toGoogle", map[string]any{"second": "http://" + l.Nodes[nodes-1].Address, "gcp": gcp}, &said)

	folder := google.Download(t)
	for key, want := range map[string]string{"voice.ogg": "opus 500Hz", "calls/talk.mp4": "aac 500Hz", "live/all.m3u8": "aac 500Hz"} {
		if got := content(t, filepath.Join(folder, key)); !strings.HasSuffix(got, want) {
			t.Errorf("%s has %q, want %q", key, got, want)
		}
		if location := "http://" + store + "/" + testkit.BucketName + "/" + key; !strings.Contains(said, `"`+location+`"`) {
			t.Errorf("no result has %s: %s", location, said)
		}
	}

	for _, n := range l.Nodes {
		said += n.Log()
	}
	if strings.Contains(said, keyText) || !strings.Contains(said, "{credentials}") {
		t.Error("a response, a webhook or a log has the account's key, or none has its placeholder")
	}
}

// expectInNoFile reads all files below a folder, among which must be the journal of an upload.
func expectInNoFile(t *testing.T, folder, text string) {
	hasJournal := false
	_ = filepath.WalkDir(folder, func(name string, _ fs.DirEntry, _ error) error {
		hasJournal = hasJournal || filepath.Base(name) == "upload.json"
		data, _ := os.ReadFile(name) // a directory, or a file that is gone
		if strings.Contains(string(data), text) {
			t.Errorf("%s has %q", name, text)
		}
		return nil
	})
	if !hasJournal {
		t.Error("no node has a journal")
	}
}
