package srtp

import (
	"crypto/subtle"
	"encoding/binary"
	"errors"
)

const (
	controlLabels = 3 // are added to those of RTP (RFC 3711 §4.3.2)
	controlHeader = 8 // bytes that stay unencrypted
	indexSize     = 4
	encryptedFlag = 1 << 31
	// maxSenders bounds the SSRCs whose RTCP is remembered, and with them the size of a move.
	maxSenders = 1024
)

var errUnsealable = errors.New("the RTCP packet is too short, or its SSRC has used all indexes")

// Control protects or opens the RTCP of one direction (RFC 3711 §3.4, RFC 7714 §9), in place and
// without allocation. Its owner serialises the calls.
type Control struct {
	session session
	work    scratch
	header  [12]byte // of an RTP packet with the same nonce
	aad     [controlHeader + indexSize]byte
	senders []sender // the most recently used one first
}

type sender struct {
	ssrc, highest uint32
	seen          uint64 // bit n: highest-n was opened
}

// NewControl continues above the Indexes of another Control with the same keys; nil: there was none.
// Errors wrap ErrProfile.
func NewControl(k Keys, indexes map[uint32]uint32) (*Control, error) {
	s, err := deriveSession(k, controlLabels)
	if err != nil {
		return nil, err
	}
	c := &Control{session: *s, work: s.scratch()}
	for ssrc, index := range indexes {
		c.senders = append(c.senders, sender{ssrc: ssrc, highest: index, seen: 1<<64 - 1})
	}
	return c, nil
}

// Indexes are the highest ones that were sealed or opened, by SSRC.
func (c *Control) Indexes() map[uint32]uint32 {
	indexes := make(map[uint32]uint32, len(c.senders))
	for _, s := range c.senders {
		indexes[s.ssrc] = s.highest
	}
	return indexes
}

// sender moves the entry of a packet's SSRC to the front, and creates it if necessary.
func (c *Control) sender(packet []byte) *sender {
	ssrc, at := binary.BigEndian.Uint32(packet[4:]), 0
	for at < len(c.senders) && c.senders[at].ssrc != ssrc {
		at++
	}
	if at == len(c.senders) {
		c.senders = append(c.senders, sender{ssrc: ssrc})
	}
	found := c.senders[at]
	copy(c.senders[1:], c.senders[:at])
	c.senders[0] = found
	return &c.senders[0]
}

// prepare fills header and aad, and returns the part of the index that RTP calls the rollover counter.
func (c *Control) prepare(packet []byte, index uint32) (roc uint32) {
	copy(c.header[source:], packet[4:controlHeader])
	binary.BigEndian.PutUint16(c.header[sequence:], uint16(index))
	copy(c.aad[:], packet[:controlHeader])
	binary.BigEndian.PutUint32(c.aad[controlHeader:], index|encryptedFlag)
	return index >> 16
}

// Seal appends a protected copy of a packet to buffer. It never forgets an SSRC, which would repeat a nonce.
func (c *Control) Seal(buffer, packet []byte) ([]byte, error) {
	if len(packet) < controlHeader {
		return nil, errUnsealable
	}
	s := c.sender(packet)
	if s.highest >= encryptedFlag-1 {
		return nil, errUnsealable
	}
	s.highest++
	roc, from := c.prepare(packet, s.highest), len(buffer)
	buffer = append(buffer, packet...)
	body, trailer := buffer[from+controlHeader:], c.aad[controlHeader:]
	if aead := c.session.aead; aead != nil {
		return append(aead.Seal(buffer[:from+controlHeader], c.session.nonce(&c.work, c.header[:], roc), body, c.aad[:]), trailer...), nil
	}
	c.session.mask(&c.work, c.header[:], body, roc)
	return append(append(buffer, trailer...), c.work.tag(buffer[from:], s.highest|encryptedFlag)...), nil
}

// Open verifies and decrypts a packet. One that is not encrypted counts as forged, because WebRTC
// forbids that (RFC 8827 §6.5). Errors: ErrForged and ErrReplayed.
func (c *Control) Open(packet []byte) ([]byte, error) {
	plain, index, ok := c.decrypt(packet)
	if !ok {
		return nil, ErrForged
	}
	s := c.sender(packet)
	c.senders = c.senders[:min(len(c.senders), maxSenders)]
	if index > s.highest {
		s.highest, s.seen = index, s.seen<<(index-s.highest)
	}
	bit := uint64(1) << (s.highest - index)
	if bit == 0 || s.seen&bit != 0 {
		return nil, ErrReplayed
	}
	s.seen |= bit
	return plain, nil
}

func (c *Control) decrypt(packet []byte) (plain []byte, index uint32, ok bool) {
	aead, end := c.session.aead, len(packet)-indexSize
	if aead == nil {
		end -= shaTag
	}
	if end < controlHeader || binary.BigEndian.Uint32(packet[end:]) < encryptedFlag {
		return nil, 0, false
	}
	index = binary.BigEndian.Uint32(packet[end:]) - encryptedFlag
	roc, body := c.prepare(packet, index), packet[controlHeader:end]
	if aead != nil {
		plain, err := aead.Open(packet[:controlHeader], c.session.nonce(&c.work, c.header[:], roc), body, c.aad[:])
		return plain, index, err == nil
	}
	if subtle.ConstantTimeCompare(packet[end+indexSize:], c.work.tag(packet[:end], index|encryptedFlag)) != 1 {
		return nil, 0, false
	}
	c.session.mask(&c.work, c.header[:], body, roc)
	return packet[:end], index, true
}
