//go:build e2e

package components

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/textproto"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// startCapped starts a node with 512 MiB of memory that logs everything.
func startCapped(t *testing.T) *node {
	t.Helper()
	n := &node{t: t, resources: t.TempDir()}
	n.Fjord = testkit.StartFjord(t, testkit.FjordOptions{
		Under: []string{"/bin/sh", "-c", `ulimit -d 524288 && exec "$0" "$@"`},
		Env:   map[string]string{"FJ_COMPONENTS_USED": "rtsp file", "FJ_RESOURCES_BASE_PATH": n.resources, "FJ_LOG_LEVEL": "debug"},
	}).WaitUp(t)
	return n
}

// scriptedCamera serves RTSP with what respond returns: a status line's end, and all behind CSeq.
func scriptedCamera(t *testing.T, respond func(method, uri string) (status, rest string)) (address string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				for in := textproto.NewReader(bufio.NewReader(conn)); ; {
					line, _ := in.ReadLine()
					header, err := in.ReadMIMEHeader()
					request := strings.Fields(line)
					if err != nil || len(request) != 3 {
						return
					}
					status, rest := "200 OK", "\r\n"
					switch transport := header.Get("Transport"); {
					case request[0] == "SETUP" && !strings.Contains(transport, "TCP"):
						status = "461 Unsupported Transport"
					case request[0] == "SETUP":
						rest = "Session: 1\r\nTransport: " + transport + "\r\n\r\n"
					case request[0] == "DESCRIBE", request[0] == "PLAY":
						status, rest = respond(request[0], request[1])
					}
					_, _ = fmt.Fprintf(conn, "RTSP/1.0 %s\r\nCSeq: %s\r\n%s", status, header.Get("CSeq"), rest)
				}
			}()
		}
	}()
	return l.Addr().String()
}

// problem waits until a component's problem names a cause.
func (n *node) problem(room string, c component, cause string) {
	n.t.Helper()
	testkit.Within(n.t, limit, "the problem says "+cause, func() bool {
		now, _ := n.component(room, c.ID)
		return strings.Contains(fmt.Sprint(now.Properties["problem"]), cause)
	})
}

// TestDamagedCameras: each camera gets a problem that names the cause, and no password shows.
func TestDamagedCameras(t *testing.T) {
	t.Parallel()
	const (
		video  = "v=0\r\no=- 0 0 IN IP4 127.0.0.1\r\ns=x\r\nt=0 0\r\nm=video 0 RTP/AVP 96\r\na=rtpmap:96 H264/90000\r\na=fmtp:96 packetization-mode=1\r\na=control:0\r\n"
		audio  = "m=audio 0 RTP/AVP 97\r\na=rtpmap:97 PCMA/11025/2000000000\r\na=control:1\r\n"
		badSPS = "$\x00\x00\x0e\x80\xe0\x00\x01\x00\x00\x00\x01\x00\x00\x00\x01\x67\x42"
	)
	var redirects atomic.Int64
	address := scriptedCamera(t, func(method, uri string) (status, rest string) {
		sdp := video
		switch {
		case strings.Contains(uri, "/loop"):
			redirects.Add(1)
			return "302 Found", "Location: " + uri + "\r\n\r\n"
		case strings.Contains(uri, "/malformed"):
			return "302 Found", "Location: rtsp://admin:hunter2/x\r\n\r\n"
		case strings.Contains(uri, "/echo"):
			return "404 No " + uri, "\r\n"
		case method == "PLAY" && strings.Contains(uri, "/sps"):
			return "200 OK", "\r\n" + badSPS
		case method == "PLAY":
			return "200 OK", "\r\n"
		case strings.Contains(uri, "/channels"):
			sdp += audio
		}
		return "200 OK", fmt.Sprintf("Content-Type: application/sdp\r\nContent-Length: %d\r\n\r\n%s", len(sdp), sdp)
	})
	n := startCapped(t)
	room := n.room("yard")
	for path, cause := range map[string]string{
		"/channels?password=hunter2":        "audio with 2000000000 channels",
		"/sps?pwd=hunter2":                  "(SPS) does not parse",
		"/loop?token=hunter2":               "redirects more than 5 times",
		"/malformed":                        "malformed URI",
		"/echo/user=admin&password=hunter2": "404",
	} {
		n.problem(room, n.add(room, "rtsp", map[string]any{"sourceUri": "rtsp://admin:hunter2@" + address + path, "reconnectDelay": 600_000}), cause)
		if strings.Contains(n.do(http.MethodGet, "/room/"+room, "", http.StatusOK), "hunter2") {
			t.Errorf("%s: the room shows the password", path)
		}
	}
	if redirects.Load() != 6 {
		t.Errorf("%d requests for a redirect loop", redirects.Load())
	}
	n.Stop(t)
	if strings.Contains(n.Log(), "hunter2") {
		t.Error("the password is in the log")
	}
}

// TestDamagedFiles: a file is refused, has a problem, or ends its component, each with the cause.
func TestDamagedFiles(t *testing.T) {
	t.Parallel()
	n := startCapped(t)
	folder := filepath.Join(n.resources, "file_component_sources")
	const frame = "\x00\x00\x01\x65\x88\x84"
	endless := strings.Repeat("\x00\x00\x01\x06\x05", 8_000_000)
	err := os.MkdirAll(folder, 0o755)
	for name, content := range map[string]string{"a.h264": "\x00\x00\x01\x67\x42" + frame, "endless.h264": endless, "later.h264": frame + endless} {
		err = errors.Join(err, os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600))
	}
	if err := errors.Join(err, syscall.Mkfifo(filepath.Join(folder, "pipe.h264"), 0o600), os.Symlink("self.h264", filepath.Join(folder, "self.h264"))); err != nil {
		t.Fatal(err)
	}
	room := n.room("cinema")
	for _, c := range []struct {
		options string
		status  int
		text    string
	}{
		{`"endless.h264"`, 400, "Unsupported file type: an H264 frame is too large: it has more than 8192 NAL units"},
		{`"a.h264","framerate":1000000`, 400, "Invalid framerate passed: the maximum is 1000"},
		{`"a.h264/"`, 404, "File not found"},
		{`"a.h264/b.h264"`, 404, "File not found"},
		{`"pipe.h264"`, 404, "File not found"},
		{`"self.h264"`, 400, "Invalid file path: too many levels of symbolic links"},
		{`"a\u0000.h264"`, 400, "Invalid file path: invalid argument"},
		{`"` + strings.Repeat("a", 300) + `"`, 400, "Invalid file path: file name too long"},
		{`"` + strings.Repeat("./", 3000) + `a.h264"`, 400, "Invalid file path: file name too long"},
	} {
		if got := n.do(http.MethodPost, "/room/"+room+"/component", `{"type":"file","options":{"filePath":`+c.options+`}}`, c.status); got != fmt.Sprintf(`{"errors":%q}`, c.text) {
			t.Errorf("%.40s: %s", c.options, got)
		}
	}
	playing := n.add(room, "file", map[string]any{"filePath": "a.h264", "loop": true})
	n.add(room, "file", map[string]any{"filePath": "later.h264"})
	n.WaitLog(t, limit, "crashed: later.h264: an H264 frame is too large")
	n.problem(room, playing, "(SPS) does not parse")
}
