// Package dtlsrecord protects the DTLS 1.2 records that follow a handshake, with AES-128-GCM
// (RFC 6347 §4.1, RFC 5288). It does no I/O, and unlike Pion's cipher suite, allocates nothing for a record.
//
// Invariant: a key never protects two records with the same sequence number. A Layer starts once,
// and gives out its State once, when it has stopped for good.
package dtlsrecord

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"slices"
	"sync"

	"github.com/pion/dtls/v3"
	"github.com/pion/dtls/v3/pkg/crypto/prf"
	"github.com/pion/dtls/v3/pkg/protocol"
	"github.com/pion/dtls/v3/pkg/protocol/recordlayer"
)

// firstSequence is far above the numbers that Pion uses under the same key, one for each
// transmission of its Finished message.
const firstSequence = 1 << 32

// A record has a header, an explicit nonce, the encrypted payload and a tag.
const (
	epoch             = 1 // there is no renegotiation
	explicitNonceSize = 8
	payloadAt         = recordlayer.FixedHeaderSize + explicitNonceSize
	tagSize           = 16
)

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
	mu             sync.Mutex
	started        bool
	state          State
	sealer, opener cipher.AEAD // nil before Start and after Stop
	next, highest  uint64
	seen           uint64 // bit n: highest-n has arrived

	// These would escape to the heap as local variables.
	nonce      [12]byte
	additional [13]byte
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
	if l.opener, err = newGCM(s[theirKey:theirIV]); err == nil {
		l.sealer, err = newGCM(s[ourKey:ourIV])
	}
	return err
}

func newGCM(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}

// Stop ends the layer for good.
func (l *Layer) Stop() (State, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s, running := l.state, l.sealer != nil
	l.started, l.state, l.sealer, l.opener = true, State{}, nil, nil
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

// Seal appends a record to a buffer. It returns nil unless the layer runs.
func (l *Layer) Seal(buffer []byte, kind protocol.ContentType, payload []byte) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sealer == nil || l.next > recordlayer.MaxSequenceNumber {
		return nil
	}
	number := epoch<<48 | l.next
	l.next++
	start := len(buffer)
	buffer = append(buffer, byte(kind), protocol.Version1_2.Major, protocol.Version1_2.Minor)
	buffer = binary.BigEndian.AppendUint64(buffer, number)
	buffer = binary.BigEndian.AppendUint16(buffer, uint16(explicitNonceSize+len(payload)+tagSize))
	buffer = binary.BigEndian.AppendUint64(buffer, number) // the explicit nonce (RFC 9325 §7.2.1)
	nonce, additional := l.parameters(l.state[ourIV:theirKey], buffer[start:], len(payload))
	return l.sealer.Seal(buffer, nonce, payload, additional)
}

// parameters returns the nonce and the additional data of a record (RFC 5288 §3, RFC 5246 §6.2.3.3).
// They are valid while l.mu is held.
func (l *Layer) parameters(iv, record []byte, payloadSize int) (nonce, additional []byte) {
	nonce = append(append(l.nonce[:0], iv...), record[recordlayer.FixedHeaderSize:payloadAt]...)
	typeAndVersion, number := record[:3], record[3:11]
	additional = append(append(l.additional[:0], number...), typeAndVersion...)
	return nonce, binary.BigEndian.AppendUint16(additional, uint16(payloadSize))
}

// Open returns the payload of a record that is authentic and new, and has application data or an alert.
// It overwrites the record, except for its header.
func (l *Layer) Open(record []byte) ([]byte, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var h recordlayer.Header
	if l.sealer == nil || len(record) < payloadAt+tagSize || h.Unmarshal(record) != nil || h.Epoch != epoch ||
		h.ContentType != protocol.ContentTypeApplicationData && h.ContentType != protocol.ContentTypeAlert {
		return nil, false
	}
	n := h.SequenceNumber
	if n <= l.highest && (l.highest-n >= 64 || l.seen>>(l.highest-n)&1 == 1) {
		return nil, false
	}
	sealed := record[payloadAt:]
	nonce, additional := l.parameters(l.state[theirIV:nextAt], record, len(sealed)-tagSize)
	payload, err := l.opener.Open(sealed[:0], nonce, sealed, additional)
	if err != nil {
		return nil, false
	}
	if n > l.highest {
		l.seen, l.highest = l.seen<<(n-l.highest), n
	}
	l.seen |= 1 << (l.highest - n)
	return payload, true
}
