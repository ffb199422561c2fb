package eventlog

import "testing"

func TestLog(t *testing.T) {
	var l Log
	after := func(received uint64, want int) {
		t.Helper()
		events, ok := l.After(received)
		if ok != (want >= 0) || ok && len(events) != want {
			t.Errorf("after %d: %d events, %v; want %d", received, len(events), ok, want)
		}
	}
	after(0, 0)
	for range 4 {
		l.Add(make([]byte, MaxBytes/4))
	}
	after(0, 4)
	after(5, -1)
	l.Add([]byte("x"))
	after(0, -1)
	after(1, 4)
	l.Acknowledge(3)
	after(2, -1)
	after(3, 2)
	l.Acknowledge(1 << 60)
	after(5, 0)
	if l.bytes != 0 {
		t.Errorf("%d bytes are counted in an empty log", l.bytes)
	}
}
