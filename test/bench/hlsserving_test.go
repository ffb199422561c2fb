//go:build bench && linux

package bench

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

const mediaPlaylist = "g2QABXZpZGVv.m3u8"

var (
	wholePart    = regexp.MustCompile(`PART:DURATION=0\.[45]\d*,URI="([^"]+)"`)
	wholeSegment = regexp.MustCompile(`(?m)^(muxed_segment_\S+)$`)
)

// TestBenchHLSServing: the files of a live stream of 1 Mbit/s, beside nginx with copies of them.
func TestBenchHLSServing(t *testing.T) {
	camera, folder := startStampedCamera(t), t.TempDir()
	cert, key := filepath.Join(folder, "cert.pem"), filepath.Join(folder, "key.pem")
	roots := testkit.WriteCertificate(t, cert, key, 1)
	client := func(set func(*http.Protocols, bool)) *http.Client {
		transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, Protocols: new(http.Protocols), DisableCompression: true}
		set(transport.Protocols, true)
		return &http.Client{Transport: transport}
	}
	http1, http2 := client((*http.Protocols).SetHTTP1), client((*http.Protocols).SetHTTP2)

	pinClients(t)
	plain, plainPid := startStream(t, http1, "http", camera, map[string]string{})
	secure, securePid := startStream(t, http1, "https", camera, map[string]string{"FJ_SSL_CERT_PATH": cert, "FJ_SSL_KEY_PATH": key})
	nginx, nginxPlain, nginxSecure := startNginx(t, folder)

	for _, c := range []struct {
		protocol, own, other, target string
		pid                          int
		client                       *http.Client
	}{
		{"HTTP/1.1", plain, nginxPlain, "CPU ≤ 2.5", plainPid, http1},
		{"HTTP/1.1 with TLS", secure, nginxSecure, "", securePid, http1},
		{"HTTP/2 with TLS", secure, nginxSecure, "", securePid, http2},
	} {
		own, other := caller{t, c.client, c.own, testkit.Token}, caller{t, c.client, c.other, testkit.Token}
		compare := func(what, target string, requests int, pick func() string) {
			var name string
			contest{
				what: what + ", " + c.protocol, target: target, requests: requests,
				beforeRound: func() {
					name = pick()
					if err := os.WriteFile(filepath.Join(folder, name), []byte(own.text(http.MethodGet, name, "")), 0o600); err != nil {
						t.Fatal(err)
					}
				},
				own:   side{pid: c.pid, request: func() { own.send(http.MethodGet, name, "", io.Discard) }},
				other: side{name: "nginx", pid: nginx, request: func() { other.send(http.MethodGet, name, "", io.Discard) }},
			}.run(t)
		}
		compare("a part", c.target, 200, func() string { return newest(own, wholePart) })
		testkit.Within(t, time.Minute, "the stream is past its short first segments", func() bool {
			return len(own.text(http.MethodGet, newest(own, wholeSegment), "")) > 400_000
		})
		compare("a segment", "", 30, func() string { return newest(own, wholeSegment) })
		compare("a playlist", "", 200, func() string { return mediaPlaylist })
	}
}

// newest is the last file of a kind in a stream's playlist.
func newest(stream caller, kind *regexp.Regexp) string {
	playlist := stream.text(http.MethodGet, mediaPlaylist, "")
	all := kind.FindAllStringSubmatch(playlist, -1)
	if len(all) == 0 {
		stream.t.Fatalf("nothing matches %s in %s", kind, playlist)
	}
	return all[len(all)-1][1]
}

// startStream starts a node that streams a camera with low latency, and returns the URL of the stream's folder.
func startStream(t *testing.T, client *http.Client, scheme, camera string, env map[string]string) (folder string, pid int) {
	port := fmt.Sprint(testkit.FreePorts(t, 1)[0])
	env["FJ_PORT"], env["FJ_COMPONENTS_USED"], env["FJ_RESOURCES_BASE_PATH"] = port, "rtsp hls", t.TempDir()
	env["FJ_LOG_LEVEL"], env["FJ_MIN_FREE_DISK"], env["FJ_FFMPEG"] = "error", "0", "off"
	f := testkit.StartFjord(t, testkit.FjordOptions{Env: env, Under: []string{"taskset", "-c", "0"}})
	api := caller{t, client, scheme + "://127.0.0.1:" + port, testkit.Token}
	await := func(path string) {
		testkit.Within(t, time.Minute, path+" is served", func() bool {
			request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, api.base+path, nil) // the URL is valid
			request.Header.Set("Authorization", "Bearer "+api.token)
			response, err := client.Do(request)
			return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
		})
	}

	await("/readyz")
	api.text(http.MethodPost, "/room", `{"roomId":"show","videoCodec":"h264"}`)
	api.text(http.MethodPost, "/room/show/component", `{"type":"rtsp","options":{"sourceUri":"`+camera+`"}}`)
	api.text(http.MethodPost, "/room/show/component", `{"type":"hls","options":{"lowLatency":true}}`)
	await("/hls/show/" + mediaPlaylist)
	return api.base + "/hls/show/", f.Pid
}

// startNginx serves a folder that has cert.pem and key.pem. Its cipher is the one that Go prefers.
func startNginx(t *testing.T, folder string) (pid int, plain, secure string) {
	program, ports := filepath.Join(testkit.NeedInstalled(t, "tools/nginx"), "usr/sbin/nginx"), testkit.FreePorts(t, 2)
	settings := "daemon off; master_process off; pid nginx.pid; events {} http { access_log off; sendfile on; keepalive_requests 1000000;\n"
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		settings += kind + "_temp_path " + kind + ";\n"
	}
	settings += fmt.Sprintf("server { listen 127.0.0.1:%d; listen 127.0.0.1:%d ssl http2; root %s; ssl_certificate cert.pem; ssl_certificate_key key.pem;"+
		"ssl_protocols TLSv1.3; ssl_conf_command Ciphersuites TLS_AES_128_GCM_SHA256; } }", ports[0], ports[1], folder)
	if err := os.WriteFile(filepath.Join(folder, "nginx.conf"), []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}

	nginx := testkit.Start(t, testkit.Command{Name: "nginx", Path: "taskset", Args: []string{"-c", "0", program, "-e", "stderr", "-p", folder, "-c", "nginx.conf"}})
	testkit.Within(t, 10*time.Second, "nginx listens", func() bool { return testkit.PortOpen(nil, fmt.Sprint("127.0.0.1:", ports[1])) })
	return nginx.Pid, fmt.Sprintf("http://127.0.0.1:%d/", ports[0]), fmt.Sprintf("https://127.0.0.1:%d/", ports[1])
}
