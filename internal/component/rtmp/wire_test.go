package rtmp

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bluenviron/gortmplib"
	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/message"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
)

func TestFormsOfAnAddress(t *testing.T) {
	for path, want := range map[string][3]string{
		"live2?backup=1/abcd":  {"live2?backup=1", "abcd", "{key}"},
		"app/abcd live=1":      {"app", "abcd", "app/{key}"},
		"app/abcd?a=b  live=1": {"app", "abcd?a=b", "app/{key}"},
		"app/abcd%2By%2Fz":     {"app", "abcd%2By%2Fz", "app/{key}"},
		"app/abcd|é":           {"app", "abcd|é", "app/{key}"},
		"rtmp/abcd?a=b/c":      {"rtmp", "abcd?a=b/c", "rtmp/{key}"},
		"abcd?a=b":             {"abcd?a=b", "", "{key}"},
	} {
		a, err := parse("rtmp://a.example/" + path)
		if got := [3]string{a.application, a.name, strings.TrimPrefix(a.shown, "rtmp://a.example/")}; err != nil || got != want {
			t.Errorf("%q is %q, want %q: %v", path, got, want, err)
		}
		if err := a.describe(errors.New("no stream " + a.name)); strings.Contains(err.Error(), "abcd") {
			t.Errorf("%q: the error has the key: %v", path, err)
		}
	}
	a, _ := parse("rtmp://a.example/app/abcd%2By")
	if err := a.describe(errors.New("no stream abcd+y")); strings.Contains(err.Error(), "abcd") {
		t.Errorf("the error has the decoded key: %v", err)
	}
}

// receiveStream publishes keyframes to a server, and stops when that has the first. It returns the
// metadata, and the commands that follow it.
func receiveStream(t *testing.T, o component.Options, continues bool) (metadata amf0.Object, commands []string) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	check(err)
	defer listener.Close()
	a, err := parse("rtmp://" + listener.Addr().String() + "/live/abcd")
	check(err)
	d := newDestination(a, Kind{}.Allow, &mpeg4audio.AudioSpecificConfig{Type: mpeg4audio.ObjectTypeAACLC, SampleRate: 48000, ChannelConfig: 2}, func() {})
	d.metadata, d.continues = metadataOf(component.Decode(o, component.Encoding{})), func() bool { return continues }
	group := run.NewGroup(t.Context(), "stream", nil)
	defer func() { check(group.StopAndWait(context.WithoutCancel(t.Context()))) }()
	group.Go("destination", d.run)
	group.Go("frames", func(ctx context.Context) error {
		sps := []byte("\x67\x42\xc0\x28\xd9\x00\x78\x02\x27\xe5\x84\x00\x00\x03\x00\x04\x00\x00\x03\x00\xf0\x3c\x60\xc9\x20")
		for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
			d.offer(unit{key: true, video: [][]byte{sps, {0x68, 0xce}, {0x65, 0x88}}})
		}
		return nil
	})
	socket, err := listener.Accept()
	check(err)
	defer socket.Close()
	check(socket.SetDeadline(time.Now().Add(time.Minute)))
	server := &gortmplib.ServerConn{RW: socket}
	check(server.Initialize())
	check(server.AcceptConn())
	check(server.AcceptAction())
	for m, err := server.Read(); err == nil; m, err = server.Read() {
		switch m := m.(type) {
		case *message.DataAMF0:
			metadata, _ = m.Payload[2].(amf0.Object)
		case *message.Video:
			group.Stop()
		case *message.CommandAMF0:
			commands = append(commands, m.Name)
		}
	}
	return metadata, commands
}

func TestServerReceivesMetadataAndTheEnd(t *testing.T) {
	metadata, commands := receiveStream(t, component.Options{"width": 320, "height": 180, "framerate": 20, "videoBitrate": 900}, false)
	for key, want := range map[string]float64{
		"width": 320, "height": 180, "framerate": 20, "videodatarate": 900, "audiodatarate": 128, "audiosamplerate": 48000, "videocodecid": 7, "audiocodecid": 10,
	} {
		if got, _ := metadata.GetFloat64(key); got != want {
			t.Errorf("%s is %v, want %v", key, got, want)
		}
	}
	if !slices.Equal(commands, []string{"FCUnpublish", "deleteStream"}) {
		t.Errorf("the stream ends with %q", commands)
	}
}

func TestStreamThatMovesIsNotUnpublished(t *testing.T) {
	if metadata, commands := receiveStream(t, component.Options{}, true); len(metadata) == 0 || len(commands) > 0 {
		t.Errorf("the server has received %v, and then %q", metadata, commands)
	}
}
