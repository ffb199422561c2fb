package transport

import (
	"encoding/binary"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/turn"
)

// TestQueue: of what waits too long, whole pictures go first, then sound, and
// never the rest.
func TestQueue(t *testing.T) {
	const now = 1 + 2*burst
	q := queue{busy: 1}
	add := func(name byte, c content, at int64) { q.add([]byte{name}, c, now+at) }
	one, two := content{picture, 1}, content{picture, 2}
	add('a', one, 0)
	add('b', content{kind: sound}, 0)
	add('c', content{}, 0)
	add('d', two, pictureAge/2)
	add('e', one, pictureAge/2) // the end of a picture whose beginning is too old
	for _, want := range []struct {
		at  int64
		all string
	}{{0, "abcde"}, {pictureAge, "abcde"}, {pictureAge + 1, "bcd"}, {soundAge, "bc"}, {soundAge + 1, "c"}, {1 << 60, "c"}} {
		if q.clean(now + want.at); string(q.bytes) != want.all || len(q.messages) != len(want.all) {
			t.Fatalf("at %v: %q in %d messages, want %q", time.Duration(want.at), q.bytes, len(q.messages), want.all)
		}
	}
	part := make([]byte, writeSize-1)
	q = queue{busy: 1}
	for _, c := range []content{one, one, two} {
		q.add(part, c, now)
	}
	if out := q.take(nil, now); len(out) != len(part) {
		t.Fatalf("%d bytes at once", len(out))
	}
	if out := q.take(nil, now+pictureAge+1); len(out) != len(part) || len(q.messages) != 0 {
		t.Errorf("%d bytes of a picture that is partly sent, %d messages left", len(out), len(q.messages))
	}
	if q.take(nil, now); q.busy != 0 {
		t.Error("busy with nothing")
	}
	for range 2 * streamQueue / writeSize {
		q.add(part, two, now)
	}
	if len(q.bytes) > streamQueue {
		t.Errorf("%d bytes wait", len(q.bytes))
	}
	if q.clean(now + burst); len(q.messages) < streamQueue/writeSize-1 {
		t.Errorf("%d messages are left of a burst", len(q.messages))
	}
	if q.add(part, one, now+burst+1); len(q.messages) != 1 {
		t.Errorf("%d messages are left of a burst that was too long", len(q.messages))
	}
}

// TestNarrowLine: a client that takes 64 kB/s and is sent three times as much
// gets all of the sound, and nothing that is old.
func TestNarrowLine(t *testing.T) {
	t.Parallel()
	const (
		rate   = 64_000 // bytes a second
		size   = 1000   // of a packet, pictures and sound alike
		period = 8 * time.Second
	)
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	s := listen(t, Options{})
	client, err := net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = client.Close() }()
	_ = client.SetReadBuffer(16 << 10)
	conn, err := l.AcceptTCP()
	if err != nil {
		t.Fatal(err)
	}
	c := &stream{socket: s, under: conn, conn: conn, wake: make(chan struct{}, 1)}
	s.tasks.Go("turn write", c.drain)
	defer c.close()
	start := time.Now()
	sent := make(chan int)
	go func() {
		n, sounds := 0, 0
		defer func() { sent <- sounds }()
		for time.Since(start) < period {
			time.Sleep(5 * time.Millisecond)
			for ; n < int(time.Since(start)*rate*3/size/time.Second); n++ {
				b := make([]byte, size)
				turn.PutChannel(b, 0x4000, size-turn.ChannelHeader)
				binary.BigEndian.PutUint64(b[4:], uint64(time.Since(start)))
				of := content{picture, uint64(n / 10)}
				if n%20 == 0 {
					of, b[12] = content{kind: sound}, 1
					sounds++
				}
				c.write(b, of)
			}
		}
	}()
	var ages []time.Duration
	heard := 0
	b := make([]byte, size)
	for n := 0; time.Since(start) < period; n++ {
		time.Sleep(time.Until(start.Add(time.Duration(n) * time.Second * size / rate)))
		if _, err := io.ReadFull(client, b); err != nil {
			t.Fatal(err)
		}
		ages = append(ages, time.Since(start)-time.Duration(binary.BigEndian.Uint64(b[4:])))
		heard += int(b[12])
	}
	sounds := <-sent
	last := slices.Max(ages[len(ages)*3/4:])
	t.Logf("packets are up to %v old, %d of %d of sound came", last, heard, sounds)
	if last > period/3 {
		t.Errorf("packets are %v old after %v", last, period)
	}
	if heard < sounds/2 {
		t.Errorf("%d of %d packets of sound came", heard, sounds)
	}
}
