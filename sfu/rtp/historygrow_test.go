package rtp

import "testing"

func TestGrownHistoryRefusesWhatItHadForgotten(t *testing.T) {
	var pool Pool
	h := NewHistory(4)
	add := func(number uint64) bool {
		p, err := pool.New(Header{}, []byte{1})
		if err != nil {
			t.Fatal(err)
		}
		defer p.Release()
		p.Extended = number
		return h.Add(p)
	}
	for number := range uint64(8) {
		add(100 + number)
	}
	h.Grow(16)
	if add(103) || add(104) {
		t.Error("a number was accepted twice")
	}
	for number := range uint64(10) {
		add(108 + number)
	}
	if h.Get(104) == nil {
		t.Error("the history has not grown, or has lost a packet")
	}
}
