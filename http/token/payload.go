package token

import (
	"encoding/binary"
	"errors"
	"unicode/utf8"

	"github.com/fjord-media/fjord/node/etf"
)

var errPayload = errors.New("not the payload of a peer token")

// hiddenPeerKey replaces peer_id; see SignHidden.
const hiddenPeerKey = "hidden_peer_id"

// maxDepth bounds nesting.
const maxDepth = 16

const (
	formatVersion = 131 // of the external term format
	atomExt       = 100 // tag of an atom up to OTP 25; later ones read it, too
)

// encode writes the payload byte for byte as OTP 25 does.
func encode(c Claims, signedAt int64) []byte { return encodeAs("peer_id", c, signedAt) }

func encodeAs(peerKey etf.Atom, c Claims, signedAt int64, more ...etf.MapEntry) []byte {
	e := etf.Encoder{Atom: func(dst []byte, a etf.Atom) ([]byte, bool) {
		return append(binary.BigEndian.AppendUint16(append(dst, atomExt), uint16(len(a))), a...), true
	}}
	b, err := e.AppendBody([]byte{formatVersion}, etf.Tuple{
		append(etf.Map{{Key: peerKey, Value: []byte(c.Peer)}, {Key: etf.Atom("room_id"), Value: []byte(c.Room)}}, more...),
		signedAt, int64(MaxAge.Seconds()),
	})
	if err != nil { // cannot be: all of it has an encoding
		return nil
	}
	return b
}

// decode reads a payload: the 3-tuple, or what older versions made of it, a
// 2-tuple and a map with the keys data and signed.
func decode(payload []byte) (Peer, int64, error) {
	d := etf.NewDecoder(etf.DecoderOptions{Safe: true, Limits: etf.Limits{Depth: maxDepth, Bytes: maxToken}})
	t, rest, err := d.Decode(payload)
	if err != nil || len(rest) != 0 {
		return Peer{}, 0, errPayload
	}
	var data, signed etf.Term
	switch t := t.(type) {
	case etf.Tuple:
		if len(t) != 2 && len(t) != 3 {
			return Peer{}, 0, errPayload
		}
		data, signed = t[0], t[1]
	case etf.Map:
		data, signed = field(t, "data"), field(t, "signed")
	}
	at, isInt := signed.(int64)
	claims, isMap := data.(etf.Map)
	peer, hasPeer := field(claims, "peer_id").([]byte)
	if !hasPeer {
		peer, hasPeer = field(claims, hiddenPeerKey).([]byte)
	}
	if !hasPeer {
		peer, hasPeer = field(claims, viewerGuestKey).([]byte)
	}
	room, hasRoom := field(claims, "room_id").([]byte)
	if !isInt || !isMap || !hasPeer || !hasRoom || !utf8.Valid(peer) || !utf8.Valid(room) {
		return Peer{}, 0, errPayload
	}
	return Peer{Room: string(room), Peer: string(peer), Guest: readGuest(claims, at)}, at, nil
}

func field(m etf.Map, key etf.Atom) etf.Term {
	for _, e := range m {
		if name, ok := e.Key.(etf.Atom); ok && name == key {
			return e.Value
		}
	}
	return nil
}
