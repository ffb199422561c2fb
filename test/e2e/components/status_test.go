//go:build e2e

package components

// What the application learns when a recording, a stream or an ingress lacks something.

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
)

// editedFFmpeg is a program that runs ffmpeg after a sed script has changed its arguments and its list of decoders.
func editedFFmpeg(t *testing.T, script string) string {
	t.Helper()
	testkit.NeedTools(t, "ffmpeg")
	name := filepath.Join(t.TempDir(), "ffmpeg")
	text := fmt.Sprintf(`#!/bin/sh
set -f
case "$*" in *-decoders) ffmpeg "$@" | sed '%[1]s'; exit;; esac
exec ffmpeg $(printf '%%s\n' "$*" | sed '%[1]s')
`, script)
	if err := os.WriteFile(name, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
	return name
}

func (n *node) checkWarns(text string) {
	n.t.Helper()
	testkit.Within(n.t, limit, "fjord check warns: "+text, func() bool {
		check := exec.CommandContext(n.t.Context(), testkit.Binary(n.t), "check")
		check.Env = []string{"FJ_PORT=" + n.API[strings.LastIndex(n.API, ":")+1:], "FJ_SERVER_API_TOKEN=" + testkit.Token}
		out, err := check.CombinedOutput()
		return err == nil && strings.Contains(string(out), text)
	})
}

func (n *node) awaitFinished(problem string) {
	n.t.Helper()
	var events string
	testkit.Within(n.t, limit, "the backend is notified", func() bool {
		events = n.do(http.MethodGet, "/events", "", http.StatusOK)
		return strings.Contains(events, `"recording_f`)
	})
	if !strings.Contains(events, "recording_finished") || !strings.Contains(events, problem) {
		n.t.Errorf("no %q in %s", problem, events)
	}
	n.WaitLog(n.t, limit, "A recording has finished, but lacks media")
}

func TestFFmpegWithoutAnEncoder(t *testing.T) {
	t.Parallel()
	n := startLiveKit(t, "", "FJ_FFMPEG", editedFFmpeg(t, "s/libx264/absent/"))[0]
	n.checkWarns("ffmpeg cannot encode H.264 with libx264")
	n.publishWHIP(n.room("talk"), n.person("talk").token, "black", numberedBeeps)
	n.twirp("Egress/StartRoomCompositeEgress", `{"roomName":"talk","file":{}}`, http.StatusPreconditionFailed)
	if text := n.do(http.MethodPost, "/room/talk/component", `{"type":"rtmp","options":{"urls":["rtmp://127.0.0.1:`+testkit.FreePortText(t)+`/a/b"]}}`, http.StatusBadRequest); !strings.Contains(text, "Unknown encoder") {
		t.Error(text)
	}
	recorder := n.add("talk", "recording", map[string]any{"meetingFile": true})
	n.problem("talk", recorder, "Unknown encoder")
	n.do(http.MethodDelete, "/room/talk/component/"+recorder.ID, "", http.StatusNoContent)
	n.awaitFinished("audio without video")
	if list := n.do(http.MethodGet, "/local-recording", "", http.StatusOK); !strings.Contains(list, "audio without video") {
		t.Errorf("the list lacks the problem: %s", list)
	}
}

func TestEgressWithoutADecoder(t *testing.T) {
	t.Parallel()
	n := startLiveKit(t, "", "FJ_FFMPEG", editedFFmpeg(t, "s/h264/absent/g; s/max_pixels [0-9]*/& -c:v absent/"))[0]
	n.checkWarns("codec h264 cannot be composed")
	n.publishWHIP(n.room("talk"), n.person("talk").token, "black", numberedBeeps)
	started := n.egress("StartRoomCompositeEgress", `{"roomName":"talk",`+smallVideo+`,"file":{}}`)
	const cause = "Unknown decoder"
	n.awaitEgress(started.ID, func(info egressInfo) bool {
		return info.Status == "EGRESS_ACTIVE" && strings.Contains(info.Details, cause)
	})
	n.egress("StopEgress", `{"egressId":"`+started.ID+`"}`)
	info := n.awaitEgress(started.ID, hasStatus("COMPLETE"))
	if m := avsync.Decode(t, info.FileResults[0].Location); !strings.Contains(info.Details, cause) || info.Error != "" || len(m.Audio) == 0 {
		t.Errorf("%+v", info)
	}
	n.awaitFinished(cause)
}

func TestIngressWithoutATranscoder(t *testing.T) {
	t.Parallel()
	n := startLiveKit(t, "", "FJ_RTMP_PORT", testkit.FreePortText(t), "FJ_FFMPEG", "off")[0]
	n.publishRTMP(n.createIngress("RTMP").Key)
	testkit.Within(t, limit, "the state has the cause", func() bool {
		text := n.twirp("Ingress/ListIngress", `{}`, http.StatusOK)
		return strings.Contains(text, "ENDPOINT_PUBLISHING") && strings.Contains(text, "turn off B-frames")
	})
}

// TestStreamHasAConstantBitrate: MediaMTX receives a black video under each form of URL.
func TestStreamHasAConstantBitrate(t *testing.T) {
	t.Parallel()
	const bitrate, rate, frames = 900, 8, 24
	folder, address := t.TempDir(), "127.0.0.1:"+testkit.FreePortText(t)
	config := filepath.Join(folder, "mediamtx.yml")
	if err := os.WriteFile(config, fmt.Appendf(nil, "{rtsp: no, hls: no, webrtc: no, srt: no, rtmpAddress: %q, paths: {all: {}}}", address), 0o600); err != nil {
		t.Fatal(err)
	}
	server := testkit.Start(t, testkit.Command{Name: "MediaMTX (make deps)", Path: mediaMTX(t), Args: []string{config}})
	n := startLiveKit(t, "")[0]
	server.WaitLog(t, limit, "RTMP")
	paths := map[string]string{ // by the end of the URL
		"live/plain": "live/plain", "live/option live=1": "live/option", "live/query?a=b/c": "live/query", "live/es%2Dcaped": "live/es-caped", "backup?backup=1/key": "backup",
	}
	var urls []string
	for end := range paths {
		urls = append(urls, "rtmp://"+address+"/"+end)
	}
	n.add(n.room("talk"), "rtmp", map[string]any{"urls": urls, "width": 240, "height": 136, "framerate": rate, "videoBitrate": bitrate, "keyFrameInterval": 0.5})
	readers := map[string]*testkit.Process{}
	for _, path := range paths {
		server.WaitLog(t, limit, "is publishing to path '"+path+"'")
		readers[path] = testkit.Start(t, testkit.Command{Name: "reader", Path: "ffprobe", Args: strings.Fields(fmt.Sprintf(
			"-v error -analyzeduration 500000 -select_streams v -read_intervals %%+#%d -show_entries packet=size -of csv=p=0 rtmp://%s/%s", 2*frames, address, path))})
	}
	for path, reader := range readers {
		reader.WaitExit(t, limit)
		sizes := strings.Fields(reader.Log())
		if len(sizes) != 2*frames {
			t.Fatalf("%s: %q", path, sizes)
		}
		bits := 0
		for _, size := range sizes[frames:] { // the encoder's buffer has filled by then
			bits += 8 * must(strconv.Atoi(size))
		}
		got := bits * rate / frames / 1000
		t.Logf("%s: %d kbit/s", path, got)
		if got < bitrate*95/100 || got > bitrate*105/100 {
			t.Errorf("%s has %d kbit/s: %q", path, got, sizes)
		}
	}
}
