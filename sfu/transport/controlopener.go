package transport

import (
	"encoding/binary"
	"maps"

	psrtp "github.com/pion/srtp/v3"

	"github.com/fjord-media/fjord/sfu/srtp"
)

// maxControlSenders bounds the SRTCP indexes that a move carries.
const maxControlSenders = 1024

// controlOpener decrypts SRTCP. It tracks the indexes itself, because Pion's replay window cannot be
// exported. It belongs to the media goroutine.
type controlOpener struct {
	context   *psrtp.Context
	trailer   int               // bytes from the index to the end of a packet
	inherited map[uint32]uint32 // by SSRC: packets up to this index count as replayed
	highest   map[uint32]uint32
}

func newControlOpener(k srtp.Keys, inherited map[uint32]uint32) (*controlOpener, error) {
	profile := psrtp.ProtectionProfile(k.Profile)
	context, err := psrtp.CreateContext(k.Key, k.Salt, profile, psrtp.SRTCPReplayProtection(64))
	if err != nil {
		return nil, err
	}
	tag, err := profile.AuthTagRTCPLen()
	if err != nil {
		return nil, err
	}
	o := &controlOpener{context: context, trailer: 4 + tag, inherited: inherited, highest: map[uint32]uint32{}}
	maps.Copy(o.highest, inherited)
	return o, nil
}

func (o *controlOpener) open(packet []byte) ([]byte, error) {
	plain, err := o.context.DecryptRTCP(nil, packet, nil) // also checks the length
	if err != nil {
		return nil, err
	}
	ssrc := binary.BigEndian.Uint32(packet[4:])
	index := binary.BigEndian.Uint32(packet[len(packet)-o.trailer:]) &^ (1 << 31)
	if floor, ok := o.inherited[ssrc]; ok && index <= floor {
		return nil, srtp.ErrReplayed
	}
	if highest, ok := o.highest[ssrc]; ok || len(o.highest) < maxControlSenders {
		o.highest[ssrc] = max(highest, index)
	}
	return plain, nil
}
