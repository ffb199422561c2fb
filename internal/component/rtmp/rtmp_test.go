package rtmp

import (
	"bytes"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
)

func TestAddresses(t *testing.T) {
	for text, want := range map[string]string{
		"rtmp://a.example/live2/abcd-1234":        "live2 abcd-1234 rtmp://a.example/live2/{key}",
		" RTMPS://a.example:443/app//abcd-1234\n": "app abcd-1234 rtmps://a.example:443/app/{key}",
		"rtmp://a.example/app/b/abcd-1234?c=d":    "app/b abcd-1234?c=d rtmp://a.example/app/{key}",
		"rtmp://a.example/abcd-1234/":             "abcd-1234  rtmp://a.example/{key}",
		"rtmp://a.example":                        "",
		"https://a.example/app/abcd-1234":         "",
		"rtmp://u:abcd-1234@a.example/app/b":      "",
		"rtmp://a.example/app/abcd-1234%zz":       "",
	} {
		a, err := parse(text)
		if err == nil {
			err = a.describe(errors.New("no stream " + a.application + "/" + a.name))
			if got := a.application + " " + a.name + " " + a.shown; got != want {
				t.Errorf("%q is %q, want %q", text, got, want)
			}
		} else if want != "" {
			t.Errorf("%q: %v", text, err)
		}
		if strings.Contains(err.Error(), "abcd") {
			t.Errorf("%q: the error has the key: %v", text, err)
		}
	}
}

func TestSlowDestinationContinuesAtAKeyframe(t *testing.T) {
	d := newDestination(address{}, Kind{}.Allow, nil, func() {})
	d.setConnected(true)
	d.offer(unit{at: -1})
	for i := range int64(maxQueued + 1) {
		d.offer(unit{at: i, key: i == 0})
	}
	for i := range int64(maxQueued) {
		if u := <-d.queue; u.at != i {
			t.Fatalf("unit %d is %d", i, u.at)
		}
	}
	d.offer(unit{at: 1000})
	d.offer(unit{at: 1001, key: true})
	if d.setStatus(true, nil); (<-d.queue).at != 1001 || !strings.Contains(d.status().fault.Error(), "too slow") {
		t.Errorf("the status is %+v", d.status())
	}
}

func TestStreamThatIsNeverAcceptedFails(t *testing.T) {
	testkit.NeedTools(t, "ffmpeg")
	var last component.Progress
	kind := Kind{FFmpeg: "ffmpeg", firstWait: time.Second, Progress: func(p component.Progress) { last = p }}
	c := seatlab.NewRoom(t).Start("stream", kind, component.Options{"urls": []any{"rtmp://127.0.0.1:" + testkit.FreePortText(t) + "/live/abcd"}, "egress": "e", "width": 240, "height": 136})
	<-c.Done
	if err := c.Stop(); err == nil || last.Stage != component.Ended || last.Err == nil || !strings.Contains(last.Err.Error(), "no destination has accepted") {
		t.Errorf("%v; %+v", err, last)
	}
}

// scripted is a server that sends fixed bytes.
type scripted struct {
	net.Conn
	io.Reader
}

func (s scripted) Read(p []byte) (int, error)     { return s.Reader.Read(p) }
func (scripted) Write(p []byte) (int, error)      { return len(p), nil }
func (scripted) SetWriteDeadline(time.Time) error { return nil }

// FuzzServer: whatever follows the handshake, the connection ends.
func FuzzServer(f *testing.F) {
	f.Add([]byte("\x03\x00\x00\x00\x00\x00\x0e\x14\x00\x00\x00\x00\x02\x00\x0bonFCPublish"))
	f.Add([]byte("\x03\x00\x00\x00\x00\x00\x14\x14\x00\x00\x00\x00\x02\x00\x07_result\x00\x3f\xf0\x00\x00\x00\x00\x00\x00\x05"))
	f.Add(bytes.Repeat([]byte{1}, 200))
	a, _ := parse("rtmp://a.example/live/abcd")
	f.Fuzz(func(t *testing.T, data []byte) {
		c := &connection{socket: scripted{Reader: io.MultiReader(strings.NewReader("\x03"), bytes.NewReader(make([]byte, 2*1536)), bytes.NewReader(data))}}
		err := c.begin(a)
		for n := 0; err == nil; n++ {
			if _, err = c.Read(); n > len(data) {
				t.Fatal("more messages than bytes")
			}
		}
	})
}
