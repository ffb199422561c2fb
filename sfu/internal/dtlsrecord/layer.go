// Package dtlsrecord protects the DTLS 1.2 records that follow a handshake, with AES-128-GCM
// (RFC 6347 §4.1, RFC 5288). It does no I/O.
//
// Invariant: a key never protects two records with the same sequence number. A Layer starts once,
// and gives out its State once, when it has stopped for good.
package dtlsrecord

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"slices"
	"sync"

	"github.com/pion/dtls/v3"
	"github.com/pion/dtls/v3/pkg/crypto/ciphersuite"
	"github.com/pion/dtls/v3/pkg/crypto/prf"
	"github.com/pion/dtls/v3/pkg/protocol"
	"github.com/pion/dtls/v3/pkg/protocol/recordlayer"
)

// firstSequence is far above the numbers that Pion uses under the same key, one for each
// transmission of its Finished message.
const firstSequence = 1 << 32

// The offsets in a State.
const (
	ourKey    = 0
	ourIV     = 16
	theirKey  = 20
	theirIV   = 36
	nextAt    = 40
	highestAt = 48
	clientAt  = 56
)

// State is the keys, the next sequence number to send, the highest received, and the role. It is secret.
type State [clientAt + 1]byte

// Derive returns the state after a handshake.
func Derive(handshake *dtls.State) (s State, err error) {
	// Pion reveals the master secret together with the randoms only in this encoding.
	encoded, err := handshake.MarshalBinary()
	if err != nil {
		return s, err
	}
	var h struct {
		LocalRandom, RemoteRandom [32]byte
		MasterSecret              []byte
		IsClient                  bool
	}
	if err := gob.NewDecoder(bytes.NewReader(encoded)).Decode(&h); err != nil {
		return s, err
	}
	if len(h.MasterSecret) == 0 {
		return s, errors.New("the DTLS handshake has no master secret")
	}
	client, server := h.RemoteRandom, h.LocalRandom
	if h.IsClient {
		client, server = server, client
	}
	k, err := prf.GenerateEncryptionKeys(h.MasterSecret, client[:], server[:], 0, ourIV-ourKey, theirKey-ourIV, sha256.New)
	if err != nil {
		return s, err
	}
	ours, theirs := slices.Concat(k.ServerWriteKey, k.ServerWriteIV), slices.Concat(k.ClientWriteKey, k.ClientWriteIV)
	if h.IsClient {
		ours, theirs, s[clientAt] = theirs, ours, 1
	}
	copy(s[ourKey:], ours)
	copy(s[theirKey:], theirs)
	binary.BigEndian.PutUint64(s[nextAt:], firstSequence)
	return s, nil
}

// Layer is one end of a connection, for any goroutine. The zero value waits for Start.
type Layer struct {
	mu            sync.Mutex
	started       bool
	state         State
	gcm           *ciphersuite.GCM // nil before Start and after Stop
	next, highest uint64
	seen          uint64 // bit n: highest-n has arrived
}

// Start takes the result of Derive or of Stop. All records up to the highest received count as replays.
func (l *Layer) Start(s State) (err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.started {
		return errors.New("DTLS has already started or stopped")
	}
	l.started, l.state, l.seen = true, s, ^uint64(0)
	l.next, l.highest = binary.BigEndian.Uint64(s[nextAt:]), binary.BigEndian.Uint64(s[highestAt:])
	l.gcm, err = ciphersuite.NewGCM(s[ourKey:ourIV], s[ourIV:theirKey], s[theirKey:theirIV], s[theirIV:nextAt])
	return err
}

// Stop ends the layer for good.
func (l *Layer) Stop() (State, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s, running := l.state, l.gcm != nil
	l.started, l.state, l.gcm = true, State{}, nil
	if !running {
		return State{}, errors.New("DTLS is not running")
	}
	binary.BigEndian.PutUint64(s[nextAt:], l.next)
	binary.BigEndian.PutUint64(s[highestAt:], l.highest)
	return s, nil
}

// IsClient reports whether this end was the client of the handshake.
func (l *Layer) IsClient() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state[clientAt] == 1
}

// plaintexts are for Pion's Encrypt, which copies its result.
var plaintexts = sync.Pool{New: func() any { return new([]byte) }}

// Seal returns a record, or nil unless the layer runs.
func (l *Layer) Seal(kind protocol.ContentType, payload []byte) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := recordlayer.Header{ContentType: kind, Version: protocol.Version1_2, Epoch: 1, SequenceNumber: l.next, ContentLen: uint16(len(payload))}
	header, err := h.Marshal() // fails when the sequence numbers are used up
	if l.gcm == nil || err != nil {
		return nil
	}
	l.next++
	plain, _ := plaintexts.Get().(*[]byte)
	defer plaintexts.Put(plain)
	*plain = append(append((*plain)[:0], header...), payload...)
	record, err := l.gcm.Encrypt(&recordlayer.RecordLayer{Header: h}, *plain)
	if err != nil {
		return nil
	}
	return record
}

// Open returns the payload of a record that is authentic and new, and has application data or an alert.
// It overwrites the record, except for its header.
func (l *Layer) Open(record []byte) ([]byte, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var h recordlayer.Header
	if l.gcm == nil || h.Unmarshal(record) != nil || h.Epoch != 1 ||
		h.ContentType != protocol.ContentTypeApplicationData && h.ContentType != protocol.ContentTypeAlert {
		return nil, false
	}
	n := h.SequenceNumber
	if n <= l.highest && (l.highest-n >= 64 || l.seen>>(l.highest-n)&1 == 1) {
		return nil, false
	}
	plain, err := l.gcm.Decrypt(h, record)
	if err != nil {
		return nil, false
	}
	if n > l.highest {
		l.seen, l.highest = l.seen<<(n-l.highest), n
	}
	l.seen |= 1 << (l.highest - n)
	return plain[recordlayer.FixedHeaderSize:], true
}
