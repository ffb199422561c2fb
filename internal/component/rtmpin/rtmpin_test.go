package rtmpin

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/message"

	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/endpoint"
	"github.com/fjord-media/fjord/internal/component/media/ingest"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

const secret = "the-secret-key"

func command(values ...any) []byte {
	body, _ := amf0.Data(values).Marshal()
	return chunked(rawMessage{kind: message.TypeCommandAMF0, body: body})
}

func handshake() []byte { return append([]byte{plainVersion}, make([]byte, handshakeSize-1)...) }

func request(action, key string) []byte {
	return slices.Concat(handshake(), command("connect", 1.0, amf0.Object{{Key: "app", Value: "live"}, {Key: "tcUrl", Value: "rtmp://host/live"}}),
		command("createStream", 2.0, nil), command(action, 3.0, nil, key, "live"))
}

// tag is a message of one chunk, with an extended timestamp.
func tag(kind message.Type, timestamp uint32, body string) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{4, 255, 255, 255, 0, 0, byte(len(body)), byte(kind), 1, 0, 0, 0}, timestamp), body...)
}

// media has a keyframe, and AAC at 44.1 kHz whose frames are silent.
func media(start, ms uint32) (data []byte) {
	key := seatlab.Keyframe()
	data = slices.Concat(tag(message.TypeAudio, 0, "\xaf\x00\x12\x08"),
		tag(message.TypeVideo, 0, fmt.Sprintf("\x17\x00\x00\x00\x00\x01\x42\xc0\x1e\xff\xe1\x00%c%s\x01\x00%c%s", len(key[0]), key[0], len(key[1]), key[1])))
	for i := uint32(0); i*10240/441 < ms; i++ {
		at := start + i*10240/441
		data = slices.Concat(data, tag(message.TypeAudio, at, "\xaf\x01\x01\x18\x20\x07"), tag(message.TypeVideo, at, "\x17\x01\x00\x00\x00\x00\x00\x00\x04"+string(key[2])))
	}
	return data
}

func TestChunks(t *testing.T) {
	const first, sizeOf2 = "\x04\x00\x00\x0a\x00\x00\x03\x09\x01\x00\x00\x00", "\x02\x00\x00\x00\x00\x00\x04\x01\x00\x00\x00\x00\x00\x00\x00\x02"
	for name, c := range map[string]struct{ in, want string }{
		"each format":     {first + "abc" + "\x44\x00\x00\x05\x00\x00\x01\x09d" + "\x84\x00\x00\x02e" + "\xc4f", "10 abc,15 d,17 e,19 f,EOF"},
		"interleaved":     {sizeOf2 + first + "ab" + "\x01\x00\x01" + first[1:] + "xy" + "\xc4c" + "\xc1\x00\x01z", "10 abc,10 xyz,EOF"},
		"extended":        {sizeOf2 + "\x04\xff\xff\xff" + first[4:] + "\x01\x00\x00\x00ab" + "\xc4\x01\x00\x00\x00c", "16777216 abc,EOF"},
		"aborted":         {sizeOf2 + first + "ab" + "\x02\x00\x00\x00\x00\x00\x04\x02\x00\x00\x00\x00\x00\x00\xc2\x00\x04" + first + "xy\xc4z", "10 xyz,EOF"},
		"restarted":       {sizeOf2 + first + "ab" + first, "a message begins within another one"},
		"chunk size of 0": {sizeOf2[:15] + "\x00", "the chunk size is 0"},
		"too large":       {"\x04\x00\x00\x00\xff\xff\xff\x09\x01\x00\x00\x00", "a message of 16777215 bytes exceeds the limit of 2 KiB"},
		"too large in sum": {
			sizeOf2 + "\x04\x00\x00\x00\x00\x06\x00\x09\x01\x00\x00\x00ab" + "\x05\x00\x00\x00\x00\x06\x00\x09\x01\x00\x00\x00", "a message of 1536 bytes exceeds the limit of 2 KiB",
		},
		"too many streams": {"\xc2\xc3\xc4\xc5\xc6\xc7\xc8\xc9\xca\xcb\xcc\xcd\xce\xcf\xd0\xd1\xd2", "more than 16 chunk streams"},
	} {
		got, r := "", newChunkReader(strings.NewReader(c.in), maxCommand)
		m, err := r.next()
		for ; err == nil; m, err = r.next() {
			if m.kind == message.TypeVideo {
				got += fmt.Sprintf("%d %s,", m.timestamp, m.body)
			}
		}
		if got += err.Error(); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// pipes is a listener whose clients choose their addresses.
type pipes struct {
	net.Listener
	conns chan net.Conn
	log   logtest.Buffer
}

type addressed struct {
	net.Conn
	ip string
}

func (c addressed) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.ip), Port: 1} }

func (p *pipes) Close() error { close(p.conns); return nil }

func (p *pipes) Accept() (net.Conn, error) {
	if conn, open := <-p.conns; open {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func serve(t *testing.T, publish Publisher) *pipes {
	p, done := &pipes{conns: make(chan net.Conn)}, make(chan error)
	s := &Server{Logger: slog.New(slog.NewTextHandler(&p.log, &slog.HandlerOptions{Level: slog.LevelDebug}))}
	s.Authenticate = func(_ context.Context, key string) (Publisher, error) {
		if key != secret {
			return nil, errors.New("invalid stream key")
		}
		return publish, nil
	}
	go func() { done <- s.Serve(t.Context(), p) }()
	t.Cleanup(func() {
		if err := <-done; err != nil || strings.Contains(p.log.String(), secret) {
			t.Error(err, p.log.String())
		}
	})
	return p
}

// dial returns what the server has sent, once that has closed the connection.
func (p *pipes) dial(ip string) (client net.Conn, closed chan string) {
	client, server := net.Pipe()
	p.conns <- addressed{server, ip}
	closed = make(chan string, 1)
	go func() { text, _ := io.ReadAll(client); closed <- string(text) }()
	return client, closed
}

func TestUnauthenticatedConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		published := 0
		p := serve(t, func(context.Context, *Stream) error { published++; return nil })
		for name, data := range map[string][]byte{
			"a wrong key":           request("publish", secret+"x"),
			"a player":              request("play", secret),
			"a key that no URL has": request("publish", secret+"%zz"),
			"another command":       append(handshake(), command("publish", 1.0, nil, secret)...),
			"RTMPE":                 {6},
			"a large message":       request("publish", secret+"?"+strings.Repeat("x", maxCommand)),
			"endless small ones":    append(handshake(), bytes.Repeat([]byte{0xc4}, maxOpening)...),
		} {
			client, closed := p.dial("192.0.2.1")
			began := time.Now()
			_, _ = client.Write(data)
			if text := <-closed; time.Since(began) > 0 || published > 0 || strings.Contains(text, "invalid stream key") != (name == "a wrong key") {
				t.Errorf("%s: closed after %v, with %d streams", name, time.Since(began), published)
			}
		}

		encoder, _ := p.dial("192.0.2.1")
		var flood []chan string
		for i := range 3 * maxPending {
			_, closed := p.dial(fmt.Sprintf("2001:db8::%x", i))
			flood = append(flood, closed)
		}
		open := func() int {
			synctest.Wait()
			return len(slices.DeleteFunc(slices.Clone(flood), func(closed chan string) bool { return len(closed) > 0 }))
		}
		synctest.Wait()
		if _, err := encoder.Write(request("publish", secret+"?query")); open() != maxPending-1 || published != 1 {
			t.Errorf("%d connections are open, and %d streams began: %v", open(), published, err)
		}
		if time.Sleep(openingLimit); open() != 0 {
			t.Errorf("%d connections outlast their time", open())
		}
	})
}

// inRoom runs the streams of a listener in a room.
func inRoom(t *testing.T, room *seatlab.Room) *pipes {
	seat := room.Start("encoder", endpoint.Func(func(ctx context.Context, _ *component.Seat) error { <-ctx.Done(); return nil }), nil).Seat
	return serve(t, func(ctx context.Context, s *Stream) error { return s.Run(ctx, seat, nil) })
}

// TestSampleTimes: the tracks stay together when the timestamps wrap around, at a sample rate that Opus lacks.
func TestSampleTimes(t *testing.T) {
	room := seatlab.NewRoom(t)
	viewer := room.NewSource("viewer").Seat
	client, _ := inRoom(t, room).dial("192.0.2.1")
	_, _ = client.Write(append(request("publish", secret), media(0, 0)...))
	var tracks []*sfu.Track
	wait.For(t, "both tracks are published", func() bool { tracks, _ = viewer.Tracks(); return len(tracks) == 2 })
	taps := []*sfu.Tap{tracks[0].Tap(sfu.TapOptions{Packets: 1024}), tracks[1].Tap(sfu.TapOptions{Packets: 1024})}
	_, _ = client.Write(media(1<<32-1000, 2000))
	var last [2]time.Duration
	wait.For(t, "the last packets have the same time", func() bool {
		for i, tap := range taps {
			if packets, _ := tap.Poll(); len(packets) > 0 && packets[len(packets)-1].Reported {
				last[i] = time.Duration(packets[len(packets)-1].Sampled)
			}
		}
		return last[0] != 0 && (last[0]-last[1]).Abs() < 25*time.Millisecond
	})
}

func TestAudioContinuesWhileTheVideoPauses(t *testing.T) {
	testkit.Simulate(t, nil, func(t *testing.T) {
		client, closed := inRoom(t, seatlab.NewRoom(t)).dial("192.0.2.1")
		_, _ = client.Write(append(request("publish", secret), media(0, 100)...))
		for ms := uint32(100); ms < 13_000; ms += 100 {
			time.Sleep(100 * time.Millisecond)
			if _, err := client.Write(tag(message.TypeAudio, ms, "\xaf\x01\x01\x18\x20\x07")); err != nil {
				t.Fatalf("closed after %d ms: %v", ms, err)
			}
		}
		if text := <-closed; !strings.Contains(text, "no media for 10s") {
			t.Errorf("without audio too, the encoder gets %q", text)
		}
	})
}

func TestStreamThatCannotBePublished(t *testing.T) {
	for want, data := range map[string][]byte{
		"set the encoder's video encoding to H.264": tag(message.TypeVideo, 0, "\x90hvc1"),
		"exceeds the limit of 8192 KiB":             []byte("\x04\x00\x00\x00\xff\xff\xff\x09\x01\x00\x00\x00"),
	} {
		client, closed := inRoom(t, seatlab.NewRoom(t)).dial("192.0.2.1")
		_, _ = client.Write(append(request("publish", secret), data...))
		if text := <-closed; !strings.Contains(text, want) {
			t.Errorf("the encoder does not get %q", want)
		}
	}
}

func TestSilenceAndSpeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := serve(t, func(ctx context.Context, s *Stream) error {
			return s.Run(ctx, component.NewSeat(component.SeatOptions{}), nil)
		})
		client, closed := p.dial("192.0.2.1")
		began := time.Now()
		_, _ = client.Write(request("publish", secret))
		for second := range uint32(100) {
			_, _ = client.Write(tag(message.TypeAudio, 1000*second, "\x2fMP3"))
		}
		if sent := time.Since(began); sent < 19*time.Second || sent > 21*time.Second {
			t.Errorf("100 s of one track took %v", sent)
		}
		began = time.Now()
		if text := <-closed; !strings.Contains(text, "no media for 10s") || time.Since(began) > silenceLimit+time.Second || !strings.Contains(p.log.String(), "no media") {
			t.Errorf("closed after %v: %s", time.Since(began), p.log.String())
		}
	})
}

// recorded is a connection that has received data.
type recorded struct {
	net.Conn
	data io.Reader
}

func (r recorded) Read(b []byte) (int, error) { return r.data.Read(b) }
func (recorded) Write(b []byte) (int, error)  { return len(b), nil }

// FuzzConnection takes what follows the handshake: as a request, and as the stream after one.
func FuzzConnection(f *testing.F) {
	f.Add(request("publish", secret)[handshakeSize:])
	f.Add(media(0, 50))
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, _, err := open(recorded{data: bytes.NewReader(append(handshake(), data...))}); err != nil && !errors.Is(err, errOpening) {
			t.Errorf("the error may quote a key: %v", err)
		}
		seat := seatlab.NewRoom(t).NewSource("encoder").Seat
		out := &tracks{seat: seat, source: ingest.NewSource(device, seat, nil, func(err error) error { return err })}
		r := newChunkReader(bytes.NewReader(data), 1<<16)
		for m, err := r.next(); err == nil; m, err = r.next() {
			if r.reserved < 0 || r.reserved > r.limit {
				t.Fatalf("%d bytes are reserved", r.reserved)
			}
			if isMedia(m) && out.write(t.Context(), m) != nil {
				return
			}
		}
	})
}

func TestAudioFollowsTheDelayOfVideo(t *testing.T) {
	var d audioDelay
	var now, written int64
	for _, c := range []struct{ video, want int64 }{{0, 0}, {190, 200}, {60_000, maxDelay}, {0, 0}} {
		for range 800 {
			now += 20
			d.follow(c.video)
			_ = d.pass(heldTag{at: now}, func(h heldTag) error {
				if written += 20; h.at != written {
					t.Fatalf("tag %d in place of %d", h.at, written)
				}
				return nil
			})
		}
		if now-written != c.want {
			t.Errorf("video is %d ms late, and audio %d ms", c.video, now-written)
		}
	}
}
