package main

import (
	"fmt"
	"maps"
	"sync"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/rtcp"
	"github.com/pion/webrtc/v4"
)

// bot publishes only a microphone.
type bot struct {
	room          *lksdk.Room
	oneConnection bool
	microphone    *lksdk.LocalTrackPublication

	mu       sync.Mutex
	sids     map[string]bool // that the bot has had
	left     map[string]string
	lost     map[string]bool
	readings map[string]*reading // by track sid
	unwanted map[string]bool     // likewise
}

func newBot(oneConnection bool) *bot {
	b := &bot{
		oneConnection: oneConnection,
		sids:          map[string]bool{}, left: map[string]string{}, lost: map[string]bool{}, readings: map[string]*reading{}, unwanted: map[string]bool{},
	}
	b.room = lksdk.NewRoom(&lksdk.RoomCallback{
		OnParticipantDisconnected: func(p *lksdk.RemoteParticipant) {
			b.mu.Lock()
			defer b.mu.Unlock()
			b.left[p.Identity()] = p.DisconnectReason().String()
		},
		ParticipantCallback: lksdk.ParticipantCallback{
			OnTrackSubscribed: func(track *webrtc.TrackRemote, publication *lksdk.RemoteTrackPublication, _ *lksdk.RemoteParticipant) {
				r := &reading{}
				b.mu.Lock()
				b.readings[publication.SID()] = r
				b.mu.Unlock()
				go r.decode(track, func() { b.requestKeyframe(track) })
			},
			OnConnectionQualityChanged: func(update *livekit.ConnectionQualityInfo, p lksdk.Participant) {
				b.mu.Lock()
				defer b.mu.Unlock()
				b.lost[p.Identity()] = b.lost[p.Identity()] || update.Quality == livekit.ConnectionQuality_LOST
			},
		},
	})
	return b
}

// requestKeyframe does not use the SDK's WritePLI, which does nothing with one connection.
func (b *bot) requestKeyframe(track *webrtc.TrackRemote) {
	pc := b.room.LocalParticipant.GetSubscriberPeerConnection()
	if b.oneConnection {
		pc = b.room.LocalParticipant.GetPublisherPeerConnection()
	}
	if pc != nil {
		_ = pc.WriteRTCP([]rtcp.Packet{&rtcp.PictureLossIndication{MediaSSRC: uint32(track.SSRC())}}) // the reader repeats it
	}
}

func (b *bot) handle(r request) (result any, err error) {
	switch args := r.Args; r.Name {
	case "join":
		err = b.join(args.URL, args.Token)
	case "leave":
		b.room.Disconnect()
	case "microphone":
		err = b.publish(args.Pitch)
	case "unpublish":
		err = b.room.LocalParticipant.UnpublishTrack(b.microphone.SID())
	case "mute":
		b.microphone.SetMuted(args.On)
	case "subscribe", "enable":
		err = b.choose(r)
	case "observe", "look":
		result = b.observe()
	default:
		err = fmt.Errorf("no function %q", r.Name)
	}
	return result, err
}

func (b *bot) join(url, token string) error {
	if b.oneConnection {
		return b.room.JoinWithToken(url, token, lksdk.WithSinglePeerConnection())
	}
	return b.room.JoinWithToken(url, token)
}

func (b *bot) publish(pitch int) error {
	source, err := newTone(pitch)
	if err != nil {
		return err
	}
	track, err := lksdk.NewLocalTrack(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus, ClockRate: 48000, Channels: 2})
	if err != nil {
		return err
	}
	if err = track.StartWrite(source, nil); err != nil {
		return err
	}
	b.microphone, err = b.room.LocalParticipant.PublishTrack(track, &lksdk.TrackPublicationOptions{Name: "microphone", Source: livekit.TrackSource_MICROPHONE})
	return err
}

func (b *bot) choose(r request) error {
	from := b.room.GetParticipantByIdentity(r.Args.From)
	if from == nil {
		return fmt.Errorf("no participant %s", r.Args.From)
	}
	for _, p := range from.TrackPublications() {
		publication, remote := p.(*lksdk.RemoteTrackPublication)
		if !remote || p.Name() != r.Args.Kind {
			continue
		}
		b.mu.Lock()
		b.unwanted[p.SID()] = !r.Args.On
		b.mu.Unlock()
		if r.Name == "subscribe" {
			return publication.SetSubscribed(r.Args.On)
		}
		publication.SetEnabled(r.Args.On)
		return nil
	}
	return fmt.Errorf("%s has no %s", r.Args.From, r.Args.Kind)
}

// observe returns an lkObservation of the test.
func (b *bot) observe() map[string]any {
	b.mu.Lock()
	defer b.mu.Unlock()
	state := string(b.room.ConnectionState())
	if b.room.ConnectionState() == lksdk.ConnectionStateDisconnected {
		return map[string]any{"state": state + ": " + b.room.DisconnectReason().String()}
	}
	b.sids[b.room.LocalParticipant.SID()] = true
	others, own := map[string]any{}, map[string]any{}
	for _, p := range b.room.GetRemoteParticipants() {
		tracks := []map[string]any{}
		for _, t := range p.TrackPublications() {
			tracks = append(tracks, map[string]any{"name": t.Name(), "muted": t.IsMuted(), "unwanted": b.unwanted[t.SID()], "decoded": b.readings[t.SID()].recent()})
		}
		others[p.Identity()] = map[string]any{"attributes": p.Attributes(), "tracks": tracks}
	}
	for _, t := range b.room.LocalParticipant.TrackPublications() {
		own[t.Name()] = t.IsMuted()
	}
	return map[string]any{
		"state": state, "sessions": len(b.sids), "metadata": b.room.Metadata(), "others": others, "own": own, "left": maps.Clone(b.left), "lost": maps.Clone(b.lost),
	}
}
