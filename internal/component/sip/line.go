package sip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"

	"github.com/pion/rtp"
	"github.com/pion/sdp/v3"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/roommix"
	"github.com/fjord-media/fjord/internal/component/sound"
	"github.com/fjord-media/fjord/sfu"
)

// Ports of the calls' sound: the original's.
const (
	firstPort = 21000
	lastPort  = 21100
)

// Payload types of telephones (RFC 3551 §6), and their clock.
const (
	typeMulaw = 0
	typeAlaw  = 8
	phoneRate = 8000
	pieceSize = phoneRate / 50 // 20 ms
)

var errSound = errors.New("the phone speaks neither A-law nor µ-law")

// line carries the sound of a call.
type line struct {
	*net.UDPConn
	port  int
	mulaw bool
	phone source
	to    atomic.Pointer[netip.AddrPort]
}

func openLine() (*line, error) {
	for port := firstPort; port <= lastPort; port += 2 {
		if conn, err := net.ListenUDP("udp4", &net.UDPAddr{Port: port}); err == nil {
			return &line{UDPConn: conn, port: port}, nil
		}
	}
	return nil, fmt.Errorf("%w: no even UDP port from %d to %d is free", component.ErrCallLimit, firstPort, lastPort)
}

// offer describes our side (RFC 3264).
func (l *line) offer(ip string) []byte {
	return fmt.Appendf(nil, "v=0\r\no=- 1 1 IN IP4 %s\r\ns=-\r\nc=IN IP4 %s\r\nt=0 0\r\nm=audio %d RTP/AVP %d %d\r\n"+
		"a=rtpmap:%d PCMA/8000\r\na=rtpmap:%d PCMU/8000\r\na=ptime:20\r\na=sendrecv\r\n", ip, ip, l.port, typeAlaw, typeMulaw, typeAlaw, typeMulaw)
}

// answered reads theirs.
func (l *line) answered(text []byte) error {
	var answer sdp.SessionDescription
	if err := answer.Unmarshal(text); err != nil {
		return fmt.Errorf("answer of the phone: %w", err)
	}
	for _, m := range answer.MediaDescriptions {
		if m.MediaName.Media != "audio" || m.MediaName.Port.Value == 0 {
			continue
		}
		for _, format := range m.MediaName.Formats {
			if format != fmt.Sprint(typeAlaw) && format != fmt.Sprint(typeMulaw) {
				continue
			}
			at := answer.ConnectionInformation
			if m.ConnectionInformation != nil {
				at = m.ConnectionInformation
			}
			if at == nil || at.Address == nil {
				return fmt.Errorf("answer of the phone: %w", errNoAddress)
			}
			host, err := netip.ParseAddr(strings.Split(at.Address.Address, "/")[0])
			if err != nil {
				return fmt.Errorf("answer of the phone: %w", err)
			}
			to := netip.AddrPortFrom(host, uint16(m.MediaName.Port.Value))
			l.phone.given, l.mulaw = host, format == fmt.Sprint(typeMulaw)
			l.to.Store(&to)
			return nil
		}
	}
	return errSound
}

var errNoAddress = errors.New("no address")

// talk carries sound both ways until ctx is done.
func (l *line) talk(ctx context.Context, s *component.Seat) error {
	feed, err := s.Publish(sfu.TrackConfig{TrackInfo: sfu.TrackInfo{Kind: sfu.Audio, Codec: "opus"}, ClockRate: 48000})
	if err != nil {
		return err
	}
	encoder, err := sound.NewEncoder(phoneRate, 1)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = l.Close() })
	s.Go("from the phone", func(context.Context) error {
		l.receive(feed, encoder)
		return nil
	})
	s.Go("to the phone", func(context.Context) error { return l.speak(ctx, s) })
	return nil
}

// receive publishes what the phone says.
func (l *line) receive(feed *sfu.Feed, encoder *sound.Encoder) {
	buffer := make([]byte, 1500)
	for {
		n, from, err := l.ReadFromUDPAddrPort(buffer)
		if err != nil {
			return // the call is over
		}
		var p rtp.Packet
		if p.Unmarshal(buffer[:n]) != nil || p.PayloadType != typeAlaw && p.PayloadType != typeMulaw || !l.phone.accepts(from.Addr().Unmap(), p.SequenceNumber) {
			continue
		}
		if *l.to.Load() != from { // where its router takes packets for it
			l.to.Store(&from)
		}
		_ = encoder.Encode(sound.FromG711(p.Payload, p.PayloadType == typeMulaw), p.Timestamp, func(packet []byte, timestamp uint32) error {
			return feed.Write(packet, timestamp, false)
		})
	}
}

// speak sends the phone what the room says.
func (l *line) speak(ctx context.Context, s *component.Seat) error {
	down := sound.NewResampler(sound.Rate, phoneRate, 1)
	packet := rtp.Packet{Header: rtp.Header{Version: 2, PayloadType: typeAlaw, SSRC: uint32(s.Now()), Marker: true}}
	if l.mulaw {
		packet.PayloadType = typeMulaw
	}
	mono, held := make([]int16, roommix.Piece), []int16(nil)
	return roommix.Mix(ctx, s, func(pcm []byte, _ int64) error {
		for i := range mono {
			left, right := int16(pcm[4*i])|int16(pcm[4*i+1])<<8, int16(pcm[4*i+2])|int16(pcm[4*i+3])<<8
			mono[i] = int16((int(left) + int(right)) / 2)
		}
		held = append(held, down.Write(mono)...)
		for ; len(held) >= pieceSize; held = append(held[:0], held[pieceSize:]...) {
			packet.Payload = sound.ToG711(held[:pieceSize], l.mulaw)
			text, err := packet.Marshal()
			if err != nil {
				return err
			}
			_, _ = l.WriteToUDPAddrPort(text, *l.to.Load()) // the phone may be away for a moment
			packet.SequenceNumber++
			packet.Timestamp += pieceSize
			packet.Marker = false
		}
		return nil
	})
}
