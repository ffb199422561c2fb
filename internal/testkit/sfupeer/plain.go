package sfupeer

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/cli/mediaclient"
)

// Plain is a WHIP encoder that publishes Source or, without one, a WHEP player
// of one video track.
type Plain struct {
	URL    string
	Source *Source

	pc      *webrtc.PeerConnection
	packets atomic.Int64
	tasks   *run.Group
}

// PlainAPI is Pion as Client uses it: the same codecs, interceptors and
// candidates, IPv4 only.
func PlainAPI(moreCodecs ...string) (*webrtc.API, error) {
	return mediaclient.NewAPI(OnLoopback(Options{Codecs: append([]string{"VP8"}, moreCodecs...), Setting: func(s *webrtc.SettingEngine) {
		s.SetNetworkTypes([]webrtc.NetworkType{webrtc.NetworkTypeUDP4})
	}}))
}

// Start connects. Errors name the URL.
func (p *Plain) Start() error {
	if err := p.start(); err != nil {
		return fmt.Errorf("%s: %w", p.URL, err)
	}
	return nil
}

func (p *Plain) start() error {
	p.tasks = run.NewGroup(context.Background(), "plain", nil)
	api, err := PlainAPI()
	if err != nil {
		return err
	}
	if p.pc, err = api.NewPeerConnection(webrtc.Configuration{}); err != nil {
		return err
	}
	p.pc.OnTrack(func(t *webrtc.TrackRemote, _ *webrtc.RTPReceiver) {
		for {
			if _, _, err := t.ReadRTP(); err != nil {
				return
			}
			p.packets.Add(1)
		}
	})
	if p.Source != nil {
		err = p.Source.Attach(p.pc, p.tasks)
	} else {
		_, err = p.pc.AddTransceiverFromKind(webrtc.RTPCodecTypeVideo, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionRecvonly})
	}
	if err != nil {
		return err
	}
	_, err = WHIP{}.Connect(p.URL, p.pc)
	return err
}

// Packets is how many came.
func (p *Plain) Packets() int { return int(p.packets.Load()) }

// Close ends the client.
func (p *Plain) Close() {
	if p.Source != nil {
		p.Source.Stop()
	}
	if p.pc == nil {
		return
	}
	_ = p.pc.GracefulClose()
	p.tasks.Stop()
	ctx, cancel := context.WithTimeout(context.Background(), Limit)
	defer cancel()
	_ = p.tasks.Wait(ctx) // a bench's client: nobody would do anything about it
}
