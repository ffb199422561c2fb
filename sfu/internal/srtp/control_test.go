package srtp

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"

	psrtp "github.com/pion/srtp/v3"
)

// controls returns two of ours and one of Pion, all with the same keys.
func controls(t *testing.T, p Profile, indexes map[uint32]uint32) (out, in *Control, pion *psrtp.Context) {
	keys, _, errKeys := p.Split(material(t, p))
	out, errOut := NewControl(keys, indexes)
	in, errIn := NewControl(keys, indexes)
	pion, errPion := psrtp.CreateContext(keys.Key, keys.Salt, psrtp.ProtectionProfile(p))
	if err := errors.Join(errKeys, errOut, errIn, errPion); err != nil {
		t.Fatal(err)
	}
	for ssrc, index := range indexes {
		pion.SetIndex(ssrc, index)
	}
	return out, in, pion
}

func report(ssrc uint32, words int) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0x80, 201, 0, byte(1 + words)}, ssrc), bytes.Repeat([]byte("word"), words)...)
}

// Released nodes use Pion, so a move from or to one also depends on the meaning of the indexes.
func TestControlMatchesPion(t *testing.T) {
	for _, p := range []Profile{AEADAES128, AES128CMSHA1} {
		out, in, pion := controls(t, p, map[uint32]uint32{1: 1<<16 - 10, 2: 1 << 30})
		for i := range 200 {
			ssrc := uint32(i % 3)
			plain := report(ssrc, i)
			want, _ := pion.EncryptRTCP(nil, plain, nil)
			if got, err := out.Seal([]byte("before"), plain); err != nil || string(got) != "before"+string(want) {
				t.Fatalf("profile %d, packet %d: sealed % x (%v), want % x", p, i, got, err, want)
			}
			if got, err := in.Open(want); err != nil || !bytes.Equal(got, plain) {
				t.Fatalf("profile %d, packet %d: opened % x (%v)", p, i, got, err)
			}
			if index, _ := pion.Index(ssrc); out.Indexes()[ssrc] != index || in.Indexes()[ssrc] != index {
				t.Fatalf("indexes %v and %v, want %d for %d", out.Indexes(), in.Indexes(), index, ssrc)
			}
		}
	}
}

func TestControlRefusesForgeriesAndReplays(t *testing.T) {
	for _, p := range []Profile{AEADAES128, AES128CMSHA1} {
		out, in, _ := controls(t, p, nil)
		sealed := make([][]byte, 100)
		for i := range sealed {
			sealed[i], _ = out.Seal(nil, report(7, 2))
		}
		for bit := range 8 * len(sealed[0]) {
			changed := bytes.Clone(sealed[0])
			changed[bit/8] ^= 1 << (bit % 8)
			for _, b := range [][]byte{changed, bytes.Clone(sealed[0][:bit/8])} {
				if _, err := in.Open(b); !errors.Is(err, ErrForged) || len(in.senders) > 0 {
					t.Fatalf("profile %d, bit %d: %v, %d senders", p, bit, err, len(in.senders))
				}
			}
		}
		for _, step := range []struct {
			packet int
			want   error
		}{{5, nil}, {5, ErrReplayed}, {4, nil}, {6, nil}, {4, ErrReplayed}, {99, nil}, {36, nil}, {35, ErrReplayed}} {
			if _, err := in.Open(bytes.Clone(sealed[step.packet])); !errors.Is(err, step.want) {
				t.Errorf("profile %d, packet %d: %v, want %v", p, step.packet, err, step.want)
			}
		}
	}
}

func TestControlLimits(t *testing.T) {
	out, in, _ := controls(t, AEADAES128, map[uint32]uint32{0: 1<<31 - 1})
	if _, err := out.Seal(nil, report(0, 1)); err == nil {
		t.Error("an index is used twice")
	}
	for ssrc := range uint32(2 * maxSenders) {
		sealed, _ := out.Seal(nil, report(1+ssrc, 1))
		if _, err := in.Open(sealed); err != nil {
			t.Fatal(err)
		}
	}
	if len(in.senders) != maxSenders || out.Indexes()[1] != 1 {
		t.Errorf("the receiver keeps %d senders, and the sender's first index is %d", len(in.senders), out.Indexes()[1])
	}
	buffer, plain := make([]byte, 0, 100), report(1, 4)
	if n := testing.AllocsPerRun(100, func() {
		sealed, _ := out.Seal(buffer, plain)
		_, _ = in.Open(sealed)
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func FuzzControl(f *testing.F) {
	f.Add(report(1, 0))
	f.Add(bytes.Repeat([]byte{0x80}, 40))
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, p := range []Profile{AEADAES128, AES128CMSHA1} {
			out, in, _ := controls(t, p, nil)
			if _, err := in.Open(bytes.Clone(b)); err == nil {
				t.Error("a packet is accepted without the keys")
			}
			if sealed, err := out.Seal(nil, b); err == nil {
				if plain, err := in.Open(sealed); err != nil || !bytes.Equal(plain, b) {
					t.Errorf("opened % x: %v", plain, err)
				}
			}
		}
	})
}
