package sfu_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/sounds"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

func pooled(audio, video int) sfupeer.Options {
	return sfupeer.Options{Extensions: true, KeepPath: true, Pool: &sfupeer.Pool{Audio: audio, Video: video}}
}

func show(t *testing.T, c *sfupeer.Client, variant string, ownersAndTracks ...string) {
	t.Helper()
	var list []sfupeer.Shown
	for pair := range slices.Chunk(ownersAndTracks, 2) {
		list = append(list, sfupeer.Shown{EndpointID: pair[0], TrackID: pair[1], Variant: variant})
	}
	if err := c.Show(list...); err != nil {
		t.Fatal(err)
	}
}

// carries waits until a track flows in a slot, and returns the slot.
func carries(lab *sfupeer.Lab, c *sfupeer.Client, track string) (mid string) {
	lab.Until("a slot for "+track, c, func() bool { mid = c.SlotOf(track); return mid != "" })
	lab.Flows(c, mid, 20)
	return mid
}

func TestPoolNegotiatesOnce(t *testing.T) {
	t.Parallel()
	lab := sfupeer.NewLab(t)
	room := lab.Room(sfu.RoomOptions{})
	viewer, _ := lab.Join(room, "viewer", pooled(2, 1))
	var peers []*sfu.Peer
	for i := range 4 {
		c, p := lab.Join(room, fmt.Sprint("p", i), pooled(1, 0))
		publish(t, c, video(fmt.Sprint("v", i)), audio(fmt.Sprint("a", i)))
		peers = append(peers, p)
	}
	lab.Until("the roster", viewer, func() bool { return len(viewer.Tracks()) == 8 })
	for i := range 4 {
		track := fmt.Sprint("v", i)
		show(t, viewer, "", "nobody", "v9", fmt.Sprint("p", i), track, "p0", "v0")
		lab.Sound(viewer, carries(lab, viewer, track))
	}
	for _, p := range peers[1:] {
		p.Close()
	}
	lab.Until("the leaves", viewer, func() bool { return slices.Equal(viewer.Endpoints(), []string{"p0"}) })
	lab.Sound(viewer, carries(lab, viewer, "v0")) // it was next in the list
	carries(lab, viewer, "a0")
	if n := viewer.Count("sdpAnswer"); n != 1 {
		t.Errorf("%d answers", n)
	}
	for _, e := range viewer.Events() {
		if e.Type == "endpointAdded" || e.Type == "tracksAdded" || e.Type == "endpointRemoved" {
			t.Errorf("%s beside the roster", e.Type)
		}
	}
}

func TestPoolChangesCodecAndLayer(t *testing.T) {
	t.Parallel()
	lab := sfupeer.NewLab(t)
	room := lab.Room(sfu.RoomOptions{})
	var h264 atomic.Int64
	ana, _ := lab.Join(room, "ana", pooled(1, 0))
	layered := video("layers")
	layered.RIDs = []string{"l", "m", "h"}
	publish(t, ana, layered)
	bob, _ := lab.Join(room, "bob", sfupeer.Options{Codecs: []string{"H264"}})
	publish(t, bob, &sfupeer.Source{ID: "h264", Kind: "video", Codec: "H264"})

	viewer, _ := lab.Join(room, "viewer", pooled(1, 1))
	for layer, variant := range layered.RIDs {
		show(t, viewer, variant, "ana", "layers")
		mid := carries(lab, viewer, "layers")
		lab.Until("layer "+variant, viewer, func() bool { return viewer.Received(mid).Layer == layer })
		lab.Sound(viewer, mid)
	}

	o := pooled(1, 1)
	var vp8 atomic.Int64
	o.Take = func(_ string, track *webrtc.TrackRemote) {
		for p, _, err := track.ReadRTP(); err == nil; p, _, err = track.ReadRTP() {
			if track.Codec().MimeType == webrtc.MimeTypeVP8 {
				vp8.Add(1)
			} else if len(p.Payload) > 0 && p.Payload[0] == 0x67 {
				h264.Add(1)
			}
		}
	}
	both, _ := lab.Join(room, "both", o)
	show(t, both, "", "ana", "layers")
	wait.For(t, "VP8", func() bool { return vp8.Load() > 0 })
	show(t, both, "", "bob", "h264")
	wait.For(t, "an H.264 keyframe in the same slot", func() bool { return h264.Load() > 0 })

	o = pooled(1, 1)
	o.Codecs = []string{"VP8"}
	limited, _ := lab.Join(room, "limited", o)
	show(t, limited, "", "bob", "h264", "ana", "layers")
	lab.Until("the refusal", limited, func() bool { return limited.Count("trackUnsupported") == 1 })
	carries(lab, limited, "layers")
}

func TestPoolFollowsRules(t *testing.T) {
	t.Parallel()
	lab := sfupeer.NewLab(t)
	room := lab.Room(sfu.RoomOptions{})
	ana, anaPeer := lab.Join(room, "ana", pooled(1, 0))
	bob, _ := lab.Join(room, "bob", pooled(1, 0))
	quiet := audio("bob's")
	quiet.Level = 45
	publish(t, ana, audio("ana's"), video("v"))
	publish(t, bob, quiet)
	viewer, peer := lab.Join(room, "viewer", pooled(1, 1))
	show(t, viewer, "", "ana", "v")
	carries(lab, viewer, "ana's")
	carries(lab, viewer, "v")

	all := sfu.Rules{Permissions: sfu.DefaultPermissions()}
	muted, chosen := all, all
	muted.Muted, chosen.Subscriptions = []string{"ana's"}, &sfu.Subscriptions{Peers: []string{"bob"}}
	anaPeer.SetRules(muted)
	carries(lab, viewer, "bob's")
	lab.Until("the mute in the roster", viewer, func() bool {
		return slices.ContainsFunc(viewer.Events(), func(e sfupeer.Event) bool { return bytes.Contains(e.Data, []byte(`"mutedBy":"server"`)) })
	})
	anaPeer.SetRules(all)
	carries(lab, viewer, "ana's")

	peer.SetRules(chosen)
	lab.Until("only bob's track", viewer, func() bool { return len(viewer.Tracks()) == 1 && viewer.Filled() == 1 && viewer.SlotOf("bob's") != "" })
	peer.SetRules(sfu.Rules{})
	lab.Until("no track", viewer, func() bool { return len(viewer.Tracks()) == 0 && viewer.Filled() == 0 })
	wait.For(t, "only ana and bob subscribe", func() bool { return room.Forwarded() == 2 })
	peer.SetRules(all)
	carries(lab, viewer, "ana's")
	lab.Sound(viewer, carries(lab, viewer, "v"))
}

func TestPoolHearsRemoteSpeechWithoutLevels(t *testing.T) {
	t.Parallel()
	here, there, _ := movingRoom(t)
	listener, _ := here.Join(here.room, "listener", pooled(1, 0))
	noisy, noisyPeer := there.Join(there.room, "noisy", sfupeer.Options{})
	hum := audio("hum")
	hum.Level = 30
	publish(t, noisy, hum)
	carries(here.Lab, listener, "hum")
	packets := sounds.Speech(t, "en", "Good morning, everyone.", 26).Opus(t)
	encoder, _ := there.Join(there.room, "encoder", sfupeer.Options{})
	publish(t, encoder, &sfupeer.Source{ID: "talk", Kind: "audio", Codec: "opus", NoLevel: true, Payload: func(i int) []byte { return packets[i%len(packets)] }})
	here.Until("a slot for the talk", listener, func() bool { return listener.SlotOf("talk") != "" })

	noisyPeer.SetRules(sfu.Rules{Permissions: sfu.DefaultPermissions(), Identity: sfu.Identity{Attributes: `{"fjord.alwaysHeard":true}`}})
	carries(here.Lab, listener, "hum")
}

func TestPoolJoinCostsOthersLittle(t *testing.T) {
	t.Parallel()
	lab := sfupeer.NewLab(t)
	room := lab.Room(sfu.RoomOptions{})
	viewer, _ := lab.Join(room, "viewer", pooled(1, 1))
	const uuid = "0f8fad5b-d9cb-469f-a165-70867728950e"
	c, _ := lab.Join(room, uuid, pooled(1, 1))
	camera, microphone := &sfupeer.Source{ID: uuid + ":1" + uuid[1:], Kind: "video", Codec: "VP8"}, audio(uuid+":2"+uuid[1:])
	camera.RIDs, camera.Device, microphone.Device = []string{"l", "m", "h"}, "camera", "microphone"
	for n, source := range []*sfupeer.Source{microphone, camera} { // the worst case: three batches
		publish(t, c, source)
		lab.Until("the track", viewer, func() bool { return len(viewer.Tracks()) == n+1 })
	}
	size := 0
	for _, e := range viewer.Events() {
		if e.Type == "roster" && bytes.Contains(e.Data, []byte(uuid)) {
			size += len(e.Data) + len(`{"type":"roster","data":}`)
		}
	}
	if size == 0 || size >= 1000 {
		t.Errorf("a join costs %d bytes", size)
	}
}

// voice publishes real Opus: silence, and after speak a word whose first syllable has its own pitch.
type voice struct {
	source *sfupeer.Source
	begin  atomic.Bool
}

const (
	syllableFrames = 6
	syllablePitch  = 500
	vowelPitch     = 1200
	backgroundHum  = 200
)

func newVoice(t *testing.T, id string, background bool) *voice {
	encoder, err := sound.NewLiveEncoder(48000)
	if err != nil {
		t.Fatal(err)
	}
	v, spoken, level := &voice{}, 0, uint8(0)
	v.source = &sfupeer.Source{ID: id, Kind: "audio", Codec: "opus", LevelOf: func(int) uint8 { return level }, Payload: func(int) []byte {
		pitch := 0
		if level = 127; background {
			pitch, level = backgroundHum, 40
		} else if v.begin.Load() {
			if pitch, level, spoken = vowelPitch, 15, spoken+1; spoken <= syllableFrames {
				pitch = syllablePitch
			}
		}
		packet, _ := encoder.Encode(agentlab.Samples(agentlab.Tone(pitch, 48000, 20*time.Millisecond)))
		return slices.Clone(packet)
	}}
	return v
}

// ear decodes the one audio slot of a pool as a browser does: with one decoder, whatever the source.
type ear struct {
	mu      sync.Mutex
	pitches []int
	faults  []string
}

func (e *ear) take(_ string, track *webrtc.TrackRemote) {
	decoder, _ := sound.NewMonoDecoder(48000)
	var timestamp uint32
	for p, _, err := track.ReadRTP(); err == nil; p, _, err = track.ReadRTP() {
		pcm, err := decoder.Decode(p.Payload)
		e.mu.Lock()
		if step := int32(p.Timestamp - timestamp); err != nil || len(e.pitches) > 0 && step <= 0 {
			e.faults = append(e.faults, fmt.Sprint("timestamp step ", step, ", error ", err))
		} else {
			e.pitches = append(e.pitches, agentlab.Pitch(pcm, 48000))
		}
		e.mu.Unlock()
		timestamp = p.Timestamp
	}
}

func (e *ear) frames(pitch int) (n int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, p := range e.pitches {
		if p == pitch {
			n++
		}
	}
	return n
}

// checkFirstSyllable has a new speaker displace the only one that a listener's pool has room for.
func checkFirstSyllable(t *testing.T, here, there *relayed) {
	join := func(at *relayed, name string, o sfupeer.Options) *sfupeer.Client {
		c, p := at.Join(at.room, name, o)
		t.Cleanup(p.Close)
		return c
	}
	e, o := &ear{}, pooled(1, 0)
	o.Take = e.take
	listener, hum, word := join(here, "listener", o), newVoice(t, "hum", true), newVoice(t, "word", false)
	publish(t, join(here, "hum", pooled(1, 0)), hum.source)
	publish(t, join(there, "speaker", pooled(1, 0)), word.source)
	wait.For(t, "the background", func() bool {
		return len(listener.Tracks()) == 2 && word.source.Sent() > 30 && listener.SlotOf("hum") != "" && e.frames(backgroundHum) > 30
	})
	word.begin.Store(true)
	wait.For(t, "the word", func() bool { return e.frames(vowelPitch) > 10 })
	if e.mu.Lock(); len(e.faults) > 0 {
		t.Errorf("the slot's stream is broken: %v", e.faults)
	}
	e.mu.Unlock()
	if n := e.frames(syllablePitch); n < syllableFrames-1 { // the codec's delay mixes one frame with the silence before it
		t.Errorf("%d of %d frames of the first syllable", n, syllableFrames)
	}
}

func TestPoolKeepsFirstSyllable(t *testing.T) {
	for name, remote := range map[string]bool{"one node": false, "two nodes": true} {
		t.Run(name, func(t *testing.T) {
			sfupeer.Simulate(t, func(t *testing.T) {
				here, there, _ := movingRoom(t)
				if !remote {
					there = here
				}
				checkFirstSyllable(t, here, there)
			})
		})
	}
}

func TestPoolPullsOnlyShownVideo(t *testing.T) {
	t.Parallel()
	a, b, _ := movingRoom(t)
	for i := range 3 {
		c, _ := a.Join(a.room, fmt.Sprint("p", i), pooled(1, 0))
		publish(t, c, video(fmt.Sprint("v", i)))
	}
	viewer, _ := b.Join(b.room, "viewer", pooled(1, 2))
	b.Until("the roster", viewer, func() bool { return len(viewer.Tracks()) == 3 })
	crossing := func() int { return a.relay.Trunks()[0].Sending["h"] }
	if n := crossing(); n != 0 {
		t.Errorf("%d videos cross that nobody shows", n)
	}
	show(t, viewer, "", "p1", "v1")
	b.Sound(viewer, carries(b.Lab, viewer, "v1"))
	if n := crossing(); n != 1 {
		t.Errorf("%d videos cross", n)
	}
	show(t, viewer, "")
	wait.For(t, "no video to cross", func() bool { return crossing() == 0 })
}

// TestPoolMoves also checks, on the wire, that no slot uses an SRTP index twice.
func TestPoolMoves(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		a, b, _ := movingRoom(t)
		o := pooled(1, 2)
		o.KeepPath = false // a move needs an ICE restart
		ana, viewer := travelWith(t, a, "ana", o), travelWith(t, a, "viewer", o)
		bob, _ := b.Join(b.room, "bob", sfupeer.Options{})
		publish(t, ana.Client, video("v"), audio("s"))
		publish(t, bob, video("w"))
		show(t, viewer.Client, "", "ana", "v", "bob", "w")
		rules := sfu.Rules{Permissions: sfu.DefaultPermissions()}
		for _, step := range []struct {
			to           *relayed
			from, target string
		}{{b, "a", "b"}, {a, "b", "a"}} {
			kept, emptied := carries(a.Lab, viewer.Client, "v"), carries(a.Lab, viewer.Client, "w")
			show(t, viewer.Client, "", "ana", "v")
			a.Until("an empty slot", viewer.Client, func() bool { return viewer.SlotOf("w") == "" })
			for _, c := range []*traveler{viewer, ana} {
				c.move(step.to, step.from, step.target, rules)
			}
			show(t, viewer.Client, "", "ana", "v", "bob", "w")
			carries(a.Lab, viewer.Client, "s")
			if v, w := carries(a.Lab, viewer.Client, "v"), carries(a.Lab, viewer.Client, "w"); v != kept || w != emptied {
				t.Errorf("slots %s and %s became %s and %s", kept, emptied, v, w)
			}
		}
		for _, e := range viewer.Events() {
			var roster struct{ Removed []string }
			if _ = json.Unmarshal(e.Data, &roster); len(roster.Removed) > 0 {
				t.Errorf("%v left during the moves", roster.Removed)
			}
		}
		if got := viewer.Endpoints(); !slices.Equal(got, []string{"ana", "bob"}) {
			t.Errorf("the roster is %v", got)
		}
	})
}

func TestRosterFollowsJoinInPages(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		a, b, _ := movingRoom(t)
		const silent = 40
		for i := range silent {
			a.Join(a.room, fmt.Sprint("p", i), sfupeer.Options{})
		}
		speaker, _ := a.Join(a.room, "speaker", sfupeer.Options{})
		publish(t, speaker, audio("s"))
		for i, name := range []string{"whole", "paged", "moved"} {
			o := pooled(1, 0)
			o.KeepPath, o.RosterPages = false, name != "whole"
			c := travelWith(t, a, name, o)
			a.Until("a slot", c.Client, func() bool { return c.SlotOf("s") != "" })
			if !slices.Contains(c.Endpoints(), "speaker") {
				t.Errorf("%s: the slot precedes its owner", name)
			}
			if name == "moved" {
				rules := sfu.Rules{Permissions: sfu.DefaultPermissions()}
				c.move(b, "a", "b", rules)
			}
			a.Until("the whole roster", c.Client, func() bool { return len(c.Endpoints()) == silent+1+i })
			for _, e := range c.Events() {
				if e.Type == "connected" && bytes.Contains(e.Data, []byte(`"speaker"`)) == o.RosterPages {
					t.Errorf("%s: connected is %s", name, e.Data)
				}
			}
		}
	})
}
