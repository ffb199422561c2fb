package srtp

import (
	"bytes"
	"errors"
	"testing"
)

// indexed seals and opens packets by their 48-bit index.
type indexed struct {
	t    *testing.T
	keys Keys
	in   *Opener
}

func newIndexed(t *testing.T, p Profile) *indexed {
	keys, _, err := p.Split(material(t, p))
	if err != nil {
		t.Fatal(err)
	}
	x := &indexed{t: t, keys: keys}
	x.restart()
	return x
}

// restart replaces the receiver with one that has opened nothing.
func (x *indexed) restart() {
	var err error
	if x.in, err = NewOpener(x.keys); err != nil {
		x.t.Fatal(err)
	}
}

func (x *indexed) stream() *Stream {
	sealer, err := NewSealer(x.keys)
	if err != nil {
		x.t.Fatal(err)
	}
	return sealer.Stream()
}

func (x *indexed) opens(ssrc uint32, want error, indexes ...uint64) {
	x.t.Helper()
	for _, index := range indexes {
		plain, header := packet(x.t, uint16(index), ssrc, 20)
		if _, err := x.in.Open(x.stream().SealCycle(plain, 0, header, uint32(index>>16)), header); !errors.Is(err, want) {
			x.t.Errorf("%v, index %d: %v, want %v", x.keys.Profile, index, err, want)
		}
	}
}

func TestReplayWindow(t *testing.T) {
	const newest = 5000
	for _, p := range profiles {
		x := newIndexed(t, p)
		x.opens(1, nil, newest, newest-1, newest-window+1)
		x.opens(1, ErrReplayed, newest, newest-1, newest-window+1, newest-window, newest-window-2)
		x.opens(1, nil, newest+window-1, newest+1)
		x.opens(1, ErrReplayed, newest, newest-1, newest+1, newest+window-1)
	}
}

func TestContinuedOpenerRefusesEarlierPackets(t *testing.T) {
	const last = 2<<16 + 100
	for _, p := range profiles {
		x := newIndexed(t, p)
		x.opens(1, nil, 1<<16+30000, 1<<16+60000, last-1, last)
		indexes := x.in.Indexes()
		x.restart()
		x.opens(1, nil, 7, 8) // so that it has a state to replace
		x.in.Continue(indexes)
		x.opens(1, ErrReplayed, last, last-1, last-50)
		x.opens(1, nil, last+1)
	}
}

// An index that follows from a wrong rollover counter belongs to another packet.
func TestLatePacketKeepsTheIndexFromBeforeAWrap(t *testing.T) {
	for _, p := range profiles {
		x := newIndexed(t, p)
		stream := x.stream()
		for _, index := range []uint32{65534, 65536, 65535, 65537} {
			plain, header := packet(t, uint16(index), 1, 20)
			want := x.stream().SealCycle(bytes.Clone(plain), 0, header, index>>16)
			if !bytes.Equal(stream.Seal(plain, 0, header), want) {
				t.Errorf("%v: packet %d has another index", p, index)
			}
		}
	}
}

func TestContinuedControlRefusesEarlierPackets(t *testing.T) {
	for _, p := range profiles {
		keys := newIndexed(t, p).keys
		out, errOut := NewControl(keys, nil)
		in, errIn := NewControl(keys, map[uint32]uint32{1: 2})
		if err := errors.Join(errOut, errIn); err != nil {
			t.Fatal(err)
		}
		for i, want := range []error{ErrReplayed, ErrReplayed, nil} {
			sealed, err := out.Seal(nil, report(1, 2))
			if err == nil {
				_, err = in.Open(sealed)
			}
			if !errors.Is(err, want) {
				t.Errorf("%v, index %d: %v, want %v", p, i+1, err, want)
			}
		}
	}
}

func TestPacketsWithoutATagAreRefused(t *testing.T) {
	for _, p := range profiles {
		x := newIndexed(t, p)
		for size := range shaTag {
			plain, header := packet(t, 1, 1, 20)
			if _, err := x.in.Open(plain[:header+size], header); !errors.Is(err, ErrForged) {
				t.Errorf("%v, %d bytes after the header: %v", p, size, err)
			}
		}
	}
}

// No index is below 0, so a large step from an early packet leads forward.
func TestStepOfHalfTheRangeInTheFirstCycle(t *testing.T) {
	x := newIndexed(t, AEADAES128)
	x.opens(1, nil, 10, 50000)
	x.opens(1, ErrReplayed, 50000)
}
