// Package nonces checks on the wire that a key protects only one packet with each nonce.
package nonces

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"sync"
	"testing"

	"github.com/pion/dtls/v3/pkg/protocol"
	"github.com/pion/dtls/v3/pkg/protocol/recordlayer"
)

// Watcher watches what nodes send under AES-GCM. An SSRC and index may recur only with the same
// ciphertext. The zero value is ready.
type Watcher struct {
	mu       sync.Mutex
	seen     map[[9]byte][]byte
	repeated [][9]byte
	records  map[recordID][]byte
	faults   []string // of DTLS
}

type recordID struct {
	connection string
	number     uint64 // epoch and sequence number
}

// WatchDTLS takes a datagram of any node for one connection, which must not be closed meanwhile.
func (n *Watcher) WatchDTLS(connection string, datagram []byte) {
	if len(datagram) == 0 || datagram[0] < 20 || datagram[0] > 63 {
		return
	}
	records, _ := recordlayer.UnpackDatagram(datagram)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.records == nil {
		n.records = map[recordID][]byte{}
	}
	for _, record := range records {
		id := recordID{connection: connection, number: binary.BigEndian.Uint64(record[3:])}
		if before := n.records[id]; before != nil && !bytes.Equal(before, record) {
			n.faults = append(n.faults, fmt.Sprintf("two records to %s with the number %x", connection, id.number))
		}
		if protocol.ContentType(record[0]) == protocol.ContentTypeAlert {
			n.faults = append(n.faults, "an alert to "+connection)
		}
		n.records[id] = bytes.Clone(record)
	}
}

// Watch takes a datagram of a node. It ignores all but SRTP and SRTCP without TURN.
func (n *Watcher) Watch(datagram []byte) {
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
func (n *Watcher) Check(t testing.TB, packets int) {
	t.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.repeated) > 0 {
		t.Errorf("two packets with each SSRC and index of %x", n.repeated)
	}
	if len(n.faults) > 0 {
		t.Errorf("DTLS: %q", n.faults)
	}
	if seen := len(n.seen) + len(n.records); seen < packets {
		t.Errorf("only %d packets were seen on the wire", seen)
	}
}
