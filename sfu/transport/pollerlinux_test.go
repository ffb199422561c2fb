//go:build linux

package transport

import (
	"errors"
	"net"
	"os"
	"testing"
	"time"

	"github.com/pion/stun/v4"

	"github.com/fjord-media/fjord/internal/base/rawio"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func TestPollingFollowsTheRate(t *testing.T) {
	var r readRate
	now := int64(0)
	for i, step := range []struct {
		datagrams, periods int64
		polling            bool
	}{
		{pollFrom - 1, 1, false}, {pollFrom, 1, true}, {pollUntil, 1, true}, {pollUntil - 1, 1, false},
		{pollUntil, 1, false}, {2 * pollFrom, 3, false}, {3 * pollFrom, 3, true}, {0, 1, false},
	} {
		before := r.polling
		r.add(int(step.datagrams), now+1)
		now += step.periods * ratePeriod
		if changed := r.add(0, now); r.polling != step.polling || changed != (before != step.polling) {
			t.Errorf("step %d: polling %v, changed %v", i, r.polling, changed)
		}
	}
}

func TestPollsFollowTheRate(t *testing.T) {
	var r readRate
	for i, step := range []struct {
		perSecond      int
		period, budget time.Duration
	}{
		{3000, 2 * time.Millisecond, 1600 * time.Microsecond},
		{16_000, time.Millisecond, 800 * time.Microsecond},
		{15_000, 2 * time.Millisecond, 1600 * time.Microsecond},
	} {
		r.add(step.perSecond, int64(i+1)*int64(time.Second))
		if r.period() != int64(step.period) || r.budget() != int64(step.budget) {
			t.Errorf("%d datagrams per second: period %d, budget %d", step.perSecond, r.period(), r.budget())
		}
	}
	// Without polling, the time of the read is a packet's arrival time, so the reader must return soon.
	if r.add(100, int64(4*time.Second)); r.budget() != inlineBudget {
		t.Errorf("a budget of %d without polling", r.budget())
	}
}

// unreadSocket has no reader but the test.
func unreadSocket(t *testing.T) (in *inbox, send func()) {
	conn, client := loopbackUDP(t), loopbackUDP(t)
	s, addr := &Socket{}, conn.LocalAddr()
	if err := s.prepare(conn); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = s.udp.Close(), client.Close() })
	in = &inbox{socket: s, udp: s.udp}
	in.prepare(readMessages)
	return in, func() {
		if _, err := client.WriteTo([]byte{1}, addr); err != nil {
			t.Error(err)
		}
	}
}

func TestPolledSocketWakesOnlyByTheTimer(t *testing.T) {
	in, send := unreadSocket(t)
	p := in.socket.udp
	wakes := func(within time.Duration, cause func()) bool {
		calls := 0
		_ = p.epoll.SetReadDeadline(time.Now().Add(within))
		err := p.ready.Read(func(uintptr) bool {
			if calls++; calls == 1 {
				cause()
			}
			return calls > 1
		})
		if calls == 0 { // the deadline had passed before the read
			cause()
		}
		return !errors.Is(err, os.ErrDeadlineExceeded)
	}
	if wakes(100*time.Millisecond, func() { in.setPolling(true); send() }) {
		t.Error("a datagram woke the reader of a polled socket")
	}
	for _, step := range []struct {
		name  string
		cause func()
	}{
		{"the timer", func() { p.wakeAfter(pollPeriod) }},
		{"the timer again", func() { p.wakeAfter(pollPeriod) }},
		{"a waiting datagram when polling ends", func() { in.setPolling(false) }},
		{"a new datagram", send},
	} {
		if !wakes(limit, step.cause) {
			t.Errorf("not woken by %s", step.name)
		}
	}
}

func TestPolledDatagramsKeepTheirArrivalTime(t *testing.T) {
	in, send := unreadSocket(t)
	in.setPolling(true)
	send()
	wait.For(t, "the datagram", func() bool {
		n, _ := rawio.ReceiveMany(uintptr(in.socket.udp.socketFD), in.messages[:])
		return n == 1
	})
	control := in.controls[0][:in.messages[0].Header.Controllen]
	stamp, ok := rawio.Timestamp(control)
	if age := time.Since(time.Unix(0, stamp)); !ok || age.Abs() > time.Hour {
		t.Fatalf("timestamp %d, %v", stamp, ok)
	}
	const second = int64(time.Second)
	for _, step := range []struct {
		name           string
		now, age, want int64
	}{
		{"it waited", second, 700, second - 700},
		{"it is not before the previous one", second + 1, 5000, second - 700},
		{"the process stalled", 9 * second, 3 * second, 9*second - maxKernelWait},
		{"the wall clock went back", 10 * second, -second, 10 * second},
	} {
		if got := in.arrival(control, step.now, stamp+step.age); got != step.want {
			t.Errorf("%s: %d, want %d", step.name, got, step.want)
		}
	}
}

// Bursts make the socket poll, and single requests afterwards make it stop.
func TestSocketAnswersAtAnyRate(t *testing.T) {
	s, client := listen(t, Options{}), loopbackUDP(t)
	defer func() { _ = client.Close() }()
	request, answer := stun.MustBuild(stun.TransactionID, stun.BindingRequest).Raw, make([]byte, 1500)
	for _, burst := range []int{readMessages + 5, 1, readMessages, 1} {
		for end := s.Now() + 3*ratePeriod; s.Now() < end; time.Sleep(2 * time.Millisecond) {
			for range burst {
				if _, err := client.WriteTo(request, net.UDPAddrFromAddrPort(s.LocalAddr())); err != nil {
					t.Fatal(err)
				}
			}
			_ = client.SetReadDeadline(time.Now().Add(limit))
			for range burst {
				if _, err := client.Read(answer); err != nil {
					t.Fatalf("bursts of %d: %v", burst, err)
				}
			}
		}
	}
}
