package sfupeer

import (
	"bytes"
	"encoding/binary"
	"sync"
	"testing"
)

// Nonces watches what nodes send under AES-GCM. An SSRC and index may recur only with the same
// ciphertext. The zero value is ready.
type Nonces struct {
	mu       sync.Mutex
	seen     map[[9]byte][]byte
	repeated [][9]byte
}

// Watch takes a datagram of a node. It ignores all but SRTP and SRTCP without TURN.
func (n *Nonces) Watch(datagram []byte) {
	if len(datagram) < 24 || datagram[0]>>6 != 2 {
		return
	}
	var key [9]byte
	if control := datagram[1] >= 192 && datagram[1] < 224; control {
		key[8] = 1
		copy(key[:], datagram[4:8])
		copy(key[4:8], datagram[len(datagram)-4:]) // the index follows the tag of AES-GCM
	} else {
		copy(key[:], datagram[8:12])
		copy(key[4:], datagram[2:4])
	}
	if ssrc := binary.BigEndian.Uint32(key[:]); ssrc <= 16 {
		return // of the relay link, which has other keys in each direction
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.seen == nil {
		n.seen = map[[9]byte][]byte{}
	}
	if before := n.seen[key]; before != nil && !bytes.Equal(before, datagram) {
		n.repeated = append(n.repeated, key)
	}
	n.seen[key] = bytes.Clone(datagram)
}

// Check fails the test if an index was used twice, or if fewer than so many packets were seen.
func (n *Nonces) Check(t testing.TB, packets int) {
	t.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.repeated) > 0 {
		t.Errorf("two packets with each SSRC and index of %x", n.repeated)
	}
	if len(n.seen) < packets {
		t.Errorf("only %d packets were seen on the wire", len(n.seen))
	}
}
