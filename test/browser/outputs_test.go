//go:build e2e

package browser

import (
	"encoding/json"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

// outputs is a room with components, whose publishers are behind an emulated link.
type outputs struct {
	badNetwork
	resources string
}

func startOutputs(t *testing.T, room string) outputs {
	t.Helper()
	resources := t.TempDir()
	n := meetBehindPath(t, "FJ_COMPONENTS_USED", "recording hls sip", "FJ_RESOURCES_BASE_PATH", resources, "FJ_SIP_IP", "127.0.0.1", "FJ_MIN_FREE_DISK", "0")
	n.room = n.node.MustPostRoom(t, room).ID
	return outputs{n, resources}
}

// post makes a request that must succeed, and returns the data of its response.
func (o outputs) post(path string, body any) (data struct{ ID, URL string }) {
	o.t.Helper()
	text, _ := json.Marshal(body)
	status, response, err := o.node.Do(http.MethodPost, path, string(text))
	if err != nil || status >= http.StatusBadRequest {
		o.t.Fatalf("POST %s: %d %s %v", path, status, response, err)
	}
	_ = json.Unmarshal([]byte(response), &struct{ Data any }{&data}) // some responses are not JSON
	return data
}

func (o outputs) add(kind string, options map[string]any) string {
	o.t.Helper()
	return o.post("/room/"+o.room+"/component", map[string]any{"type": kind, "options": options}).ID
}

// speaker publishes flashes and beeps.
type speaker struct {
	*page
	camera, microphone string
}

func (o outputs) speaker(name string, encodings ...string) speaker {
	o.t.Helper()
	s := speaker{page: o.joinWith(newest, name)}
	s.call("publish", map[string]any{"kind": "audio", "flashes": true}, &s.microphone)
	s.camera = s.page.camera(map[string]any{"flashes": true, "width": 640, "height": 360, "rate": 15, "encodings": encodings})
	s.until(adaptLimit, "sends its largest layer", func(v view) bool {
		return slices.ContainsFunc(v.Outbound, func(o outbound) bool { return o.Width == 320 && o.Frames > 15 })
	})
	return s
}

// speaks waits until the page has sent so much more audio.
func (s speaker) speaks(length time.Duration) {
	s.t.Helper()
	packets := func(v view) int {
		return v.Outbound[slices.IndexFunc(v.Outbound, func(o outbound) bool { return o.Kind == "audio" })].Packets
	}
	goal := packets(s.look()) + int(length/(20*time.Millisecond))
	s.until(adaptLimit, "sends audio", func(v view) bool { return packets(v) >= goal })
}

// call impairs the link, and has a speaker mute for three seconds and then stop its largest layer.
func (o outputs) call(s speaker) {
	o.t.Helper()
	link := sfupeer.Impairment{Delay: 200 * time.Millisecond, Loss: 0.03}
	o.Impair(link, link)
	s.speaks(4 * time.Second)
	s.call("transmit", map[string]any{"track": s.microphone, "on": false}, nil)
	time.Sleep(3 * time.Second) // the length of the mute
	s.call("transmit", map[string]any{"track": s.microphone, "on": true}, nil)
	s.call("disable", map[string]any{"track": s.camera, "encoding": "m"}, nil)
	s.speaks(16 * time.Second)
}

// end deletes the room, and returns the recording's files when it and the stream are complete.
func (o outputs) end() []string {
	o.t.Helper()
	o.rest(http.MethodDelete, "/room/"+o.room, http.StatusNoContent)
	testkit.Within(o.t, adaptLimit, "the recording and the stream have ended", func() bool {
		_, recordings, _ := o.node.Do(http.MethodGet, "/local-recording", "")
		_, streams, _ := o.node.Do(http.MethodGet, "/recording", "")
		return strings.Contains(recordings, `"finished"`) && strings.Contains(streams, o.room)
	})
	files, _ := filepath.Glob(filepath.Join(o.resources, "raw_recordings", o.room, "*", "*_*.*"))
	return files
}

// inSync decodes an output, and compares the flashes and beeps of its last 14 s, after the mute and
// the layer switch. The median and the limit allow for a busy browser, which draws late: the
// simulations of package timeline check the 100 ms.
func inSync(t *testing.T, source string) avsync.Media {
	t.Helper()
	m := avsync.Decode(t, source)
	if len(m.Frames) == 0 {
		t.Fatalf("%s has no video", source)
	}
	lumas := make([]float64, len(m.Frames))
	for i, f := range m.Frames {
		lumas[i] = f.Luma
	}
	slices.Sort(lumas)
	luma := lumas[len(lumas)/2] + 20 // a tile is a part of the frame
	skews := m.Skews(luma)
	t.Logf("%s: %d frames; audio is later than video by %v", filepath.Base(source), len(m.Frames), skews)
	if len(m.Errors) > 0 || len(skews) < 5 {
		t.Fatalf("flashes at %.1f, beeps at %.1f: %q", m.Flashes(luma), m.Beeps(), m.Errors)
	}
	last := slices.Sorted(slices.Values(skews[max(0, len(skews)-7):]))
	if median := last[len(last)/2]; median.Abs() > 250*time.Millisecond {
		t.Errorf("audio is later than video by %v", median)
	}
	return m
}

// playsInBrowser seeks to the end of a file of the recording, through a signed URL.
func (o outputs) playsInBrowser(p *page, file string, m avsync.Media) {
	o.t.Helper()
	url := o.post("/local-recording/"+o.room+"/"+strings.ReplaceAll(filepath.Base(filepath.Dir(file)), " ", "%20")+"/"+filepath.Base(file)+"/url", map[string]any{}).URL
	playsToTheEnd(o.t, p, url, m)
}

// playsToTheEnd has a page seek to the last second of a file, and play it.
func playsToTheEnd(t *testing.T, p *page, url string, m avsync.Media) {
	t.Helper()
	var played struct {
		Duration           float64
		Frames, AudioBytes int
	}
	p.call("playFile", map[string]any{"url": url}, &played)
	if length := float64(len(m.Audio)) / avsync.AudioRate; played.Frames == 0 || played.AudioBytes == 0 || played.Duration < length-0.5 || played.Duration > length+0.5 {
		t.Errorf("%s of %.1f s: %+v", url, length, played)
	}
}

func widths(m avsync.Media) (list []int) {
	for _, f := range m.Frames {
		list = append(list, f.Width)
	}
	return slices.Compact(list)
}

// Nothing is transcoded: a stream, an MP4 file and a phone call of one H.264 publisher.
//
//fjord:soak records 23 s, and runs alone
func TestOutputsOnABadNetwork(t *testing.T) {
	o := startOutputs(t, `{"videoCodec":"h264"}`)
	provider, phone := telephone.NewProvider(t), telephone.NewPhone(t)
	o.add("hls", map[string]any{"persistent": true, "lowLatency": true})
	o.add("recording", map[string]any{"format": "mp4"})
	o.post("/sip/"+o.room+"/"+o.add("sip", provider.Options())+"/call", map[string]any{"phoneNumber": "+15550100"})
	invite := provider.Answer(phone)
	s := o.speaker("speaker", "l", "m")
	o.call(s)
	heard := phone.Heard()
	if beeps := (avsync.Media{Audio: heard[max(0, len(heard)-14*telephone.Rate):]}).Beeps(); len(beeps) < 4 {
		t.Errorf("in its last 14 s the phone heard beeps at %.1f", beeps)
	}
	provider.Request(invite, "BYE", "")
	id := s.id()
	files := slices.DeleteFunc(o.end(), func(name string) bool { return !strings.Contains(name, id) }) // the phone has one too
	if len(files) != 1 || filepath.Ext(files[0]) != ".mp4" {
		t.Fatalf("the speaker's files: %v", files)
	}
	file := inSync(t, files[0])
	stream := inSync(t, o.node.API+"/recording/"+o.room+"/index.m3u8")
	for _, m := range []avsync.Media{file, stream} {
		if got := widths(m); !slices.Contains(got, 320) || got[len(got)-1] != 160 {
			t.Errorf("the widths are %v", got)
		}
	}
	o.playsInBrowser(s.page, files[0], file)
}

// A room without a video codec: WebM files, and a stream and an MP4 file that are composed.
//
//fjord:soak records 23 s, and runs alone
func TestComposedOutputsOnABadNetwork(t *testing.T) {
	o := startOutputs(t, "")
	o.add("recording", map[string]any{"format": "webm", "compose": true})
	o.add("hls", map[string]any{"persistent": true, "transcode": true})
	s := o.speaker("speaker", "l", "m")
	o.joinWith(newest, "second").camera(nil)
	o.call(s)
	id := s.id()
	files := o.end()
	own := slices.IndexFunc(files, func(name string) bool { return strings.Contains(name, id) })
	if len(files) != 2 || own < 0 || filepath.Ext(files[own]) != ".webm" {
		t.Fatalf("files: %v", files)
	}
	o.playsInBrowser(s.page, files[own], inSync(t, files[own]))
	composed := filepath.Join(filepath.Dir(files[own]), "composed.mp4")
	o.playsInBrowser(s.page, composed, inSync(t, composed))
	inSync(t, o.node.API+"/recording/"+o.room+"/index.m3u8")
}
