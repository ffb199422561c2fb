package sfu_test

import (
	"cmp"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/internal/wire/whipframe"
	"github.com/fjord-media/fjord/sfu"
)

// backupLab has a publisher of VP9 with a VP8 backup on node a, and a subscriber of the VP9 on node b.
type backupLab struct {
	t       *testing.T
	a, b    *relayed
	ana     *liveKitSDK
	capable *liveKitSDK
	backup  *sfupeer.Source
	track   *sfu.Track // on node b
}

func newBackupLab(t *testing.T, rids ...string) *backupLab {
	l := &backupLab{t: t, backup: &sfupeer.Source{ID: "backup", Kind: "video", Codec: "VP8", RIDs: rids, Packets: 1}}
	l.a, l.b, _ = movingRoom(t)
	observer := newComponent("observer")
	member := addMember(t, l.b.room, observer, observer)
	l.ana, l.capable = joinLiveKit(t, l.a, "ana", true, "VP9"), joinLiveKit(t, l.b, "capable", true, "VP9")
	l.ana.publish(&sfupeer.Source{ID: "main", Kind: "video", Codec: "VP9", Packets: 1}, l.backup)
	l.track = awaitTracks(t, observer, 1)[sfu.Video]
	member.Leave()
	l.capable.plays(t, "VP9")
	return l
}

// stopped waits until an update disables the backup, and checks that it stays disabled.
func (l *backupLab) stopped() {
	l.t.Helper()
	wait.For(l.t, "the backup is disabled", func() bool { return l.ana.enabled.Load() == "" })
	time.Sleep(100 * time.Millisecond)
	sent := l.backup.Sent()
	if time.Sleep(2 * time.Second); l.backup.Sent() != sent {
		l.t.Fatal("the backup is sent without a subscriber")
	}
}

// tracksOfAna is what a new endpoint learns.
func (l *backupLab) tracksOfAna(at *relayed) (n int) {
	c := newComponent("counter")
	if err := at.room.AddEndpoint(c); err != nil {
		l.t.Fatal(err)
	}
	joined := c.next(l.t).(sfu.Joined)
	defer joined.Member.Leave()
	for _, o := range joined.Others {
		n += len(o.Tracks)
	}
	return n
}

func (l *backupLab) fishjam(at *relayed, o sfupeer.Options) (leave func()) {
	c, peer := at.Join(at.room, "fishjam", o)
	key := l.track.ID()
	if o.Pool != nil {
		show(l.t, c, "h", "ana", key)
		key = carries(at.Lab, c, key)
	}
	at.Until("the largest layer of VP8", c, func() bool {
		r := c.Received(key)
		return r.Packets > 30 && r.Layer == 2
	})
	at.Sound(c, key)
	return func() { peer.Close(); c.Close() }
}

func (l *backupLab) whep(at *relayed) (leave func()) {
	pc, frames := sfupeer.NewConnection(l.t), make(chan []byte, 10)
	s := newScreen(pc)
	peer, err := at.room.AddPeer(sfu.PeerOptions{ID: "player", Dialect: whipframe.Dialect, OneOffer: &sfu.OneOffer{Takes: func(string) bool { return true }, Lost: func() {}}})
	_, added := pc.AddTransceiverFromKind(webrtc.RTPCodecTypeVideo, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionRecvonly})
	offer, created := pc.CreateOffer(nil)
	l.ana.check(cmp.Or(err, added, created, pc.SetLocalDescription(offer)))
	peer.Attach(func(frame []byte) { frames <- frame })
	l.ana.check(peer.Receive(whipframe.Encode(whipframe.Request{SDP: offer.SDP})))
	event, err := whipframe.Decode[whipframe.Event](wait.Receive(l.t, "the answer", frames))
	l.ana.check(cmp.Or(err, pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: event.Response.SDP})))
	s.plays(l.t, "VP8")
	return peer.Close
}

func TestEverySubscriberGetsTheBackupWhileItNeedsIt(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		l := newBackupLab(t, "q", "h", "f")
		liveKit := func(at *relayed, id string, oneConnection bool) func() {
			c := joinLiveKit(t, at, id, oneConnection)
			c.plays(t, "VP8")
			wait.For(t, "the largest layer", func() bool { return c.layer.Load() == 2 })
			return c.leave
		}
		if l.stopped(); l.backup.Sent() > 0 {
			t.Fatal("the backup has started without a subscriber")
		}
		for _, subscribe := range []func() (leave func()){
			func() func() { return liveKit(l.b, "one", true) },
			func() func() { return liveKit(l.a, "two", false) },
			func() func() { return l.fishjam(l.b, sfupeer.Options{}) },
			func() func() { return l.fishjam(l.a, pooled(1, 1)) },
			func() func() { return l.whep(l.b) },
			func() func() {
				tap := l.track.Backup().Tap(sfu.TapOptions{Packets: 100})
				wait.For(t, "a component gets a keyframe", func() bool {
					media, _ := tap.Poll()
					return len(media) > 0 && media[0].Packet.Frame.KeyFrame
				})
				return tap.Close
			},
		} {
			leave := subscribe()
			if a, b := l.tracksOfAna(l.a), l.tracksOfAna(l.b); a != 1 || b != 1 {
				t.Errorf("the nodes have %d and %d tracks", a, b)
			}
			leave()
			l.stopped()
		}
		if l.capable.plays(t, "VP9"); l.capable.tracks.Load() != 1 || l.capable.packets["VP8"].Load() > 0 {
			t.Error("the subscriber of the main codec has got the backup")
		}
	})
}

func TestTheBackupFollowsItsTrack(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		l := newBackupLab(t)
		c := joinLiveKit(t, l.b, "ben", false)
		c.plays(t, "VP8")
		silent := func(why string) {
			time.Sleep(time.Second)
			had := c.packets["VP8"].Load()
			if time.Sleep(time.Second); c.packets["VP8"].Load() != had {
				t.Errorf("the backup is forwarded after %s", why)
			}
		}
		for _, step := range []struct {
			by      *liveKitSDK
			off, on string
			stops   bool
		}{
			{l.ana, `mute {sid: %q muted: true}`, `mute {sid: %q}`, false},
			{l.ana, `subscription_permission {track_permissions {participant_identity: "capable" track_sids: %q}}`, `subscription_permission {track_permissions {participant_identity: "ben" track_sids: %q}}`, true},
			{c, `track_setting {track_sids: %q disabled: true}`, `track_setting {track_sids: %q}`, true},
		} {
			step.by.do(func() { step.by.say(step.off, l.track.ID()) })
			if silent(step.off); step.stops {
				l.stopped()
			}
			step.by.do(func() { step.by.say(step.on, l.track.ID()) })
			c.plays(t, "VP8")
		}
		l.ana.do(func() { // only the main m-line stops
			l.ana.check(l.ana.pc.RemoveTrack(l.ana.pc.GetSenders()[0]))
			l.ana.offer(false)
		})
		if silent("the end of its track"); l.tracksOfAna(l.a)+l.tracksOfAna(l.b) > 0 {
			t.Error("a track is left")
		}
	})
}

func TestTheBackupOutlastsMoves(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		l := newBackupLab(t, "q", "h", "f")
		l.ana.move(l.b, "a", "b") // before the backup has an m-line
		one, two := joinLiveKit(t, l.a, "one", true), joinLiveKit(t, l.b, "two", false)
		flows := func() {
			t.Helper()
			time.Sleep(4 * time.Second) // the new node would have stopped it by now
			one.plays(t, "VP8")
			two.plays(t, "VP8")
			l.capable.plays(t, "VP9")
		}
		flows()
		l.ana.move(l.a, "b", "a")
		flows()
		one.move(l.b, "a", "b")
		two.move(l.a, "b", "a")
		flows()
		if one.tracks.Load() != 1 || two.tracks.Load() != 1 || one.refused.Load()+two.refused.Load() > 0 {
			t.Error("a subscriber has lost its track in a move")
		}
		one.leave()
		two.leave()
		l.ana.move(l.b, "a", "b") // while the backup still runs
		l.stopped()
		l.ana.move(l.a, "b", "a")
		sent := l.backup.Sent()
		if l.stopped(); l.backup.Sent() != sent {
			t.Error("a move has restarted the backup")
		}
		joinLiveKit(t, l.b, "late", true).plays(t, "VP8")
	})
}

func TestLiveKitSimulcastOfAnyCodecFallsToASmallerLayer(t *testing.T) {
	for _, codec := range []string{"H265", "VP9", "AV1"} {
		sfupeer.Simulate(t, func(t *testing.T) {
			lab := sfupeer.NewLab(t)
			at := &relayed{Lab: lab, room: lab.Room(sfu.RoomOptions{})}
			source := &sfupeer.Source{ID: "v", Kind: "video", Codec: codec, RIDs: []string{"q", "h", "f"}, Packets: 1}
			joinLiveKit(t, at, "ana", true, codec).publish(source, nil)
			c := joinLiveKit(t, at, "ben", true, codec)
			for _, layer := range []int64{2, 1} {
				wait.For(t, "the largest layer that is sent", func() bool { return c.layer.Load() == layer })
				c.plays(t, codec)
				source.Disable(2, true)
			}
		})
	}
}

// Pion offers only the codecs of earlier answers, in both directions.
func TestPionPublishesAndReceivesASecondCodec(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		lab := sfupeer.NewLab(t)
		at := &relayed{Lab: lab, room: lab.Room(sfu.RoomOptions{})}
		ana, ben := joinLiveKit(t, at, "ana", true, "H264"), joinLiveKit(t, at, "ben", true, "H264")
		for _, codec := range []string{"VP8", "H264"} {
			ana.publish(&sfupeer.Source{ID: codec, Kind: "video", Codec: codec}, nil)
			ben.plays(t, codec)
		}
	})
}
