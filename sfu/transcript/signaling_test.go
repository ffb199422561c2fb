package transcript_test

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/internal/cli/mediaclient"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

// voice is a microphone that is silent until speaks is set.
func voice(id string) (source *mediaclient.Source, speaks *atomic.Bool) {
	source = microphone(id)
	speaks = &atomic.Bool{}
	source.LevelOf = func(frame int) uint8 {
		if speaks.Load() {
			return uint8(10 + frame%5)
		}
		return 127
	}
	return source, speaks
}

// meeting is what clients with an m-line for each track have in common. ana and bob are of one kind,
// and the late subscriber cy is of the other. In the end, bob receives ana's microphone and camera.
func meeting(s *scenario, k, other kind) (ana, bob, cy *client) {
	ana, bob, cy = s.newClient("ana", k), s.newClient("bob", k), s.newClient("cy", other)
	mic, speaks := voice("mic")
	s.step("ana joins", func() { s.join(ana) })
	s.step("bob joins with an identity", func() {
		bob.rules.Identity = sfu.Identity{Subject: "user-2", Attributes: `{"role":"guest"}`}
		s.join(bob)
	})
	s.step("ana publishes audio", func() { ana.publish(mic) }, flows(bob, "0"))
	s.step("ana publishes simulcast video", func() { ana.publish(camera("cam", "l", "m", "h")) },
		flows(bob, "0", "1"), notified(bob, "bandwidthEstimation", ""))
	s.step("cy joins late", func() { s.join(cy) }, flows(cy, "0", "1"))
	s.step("bob selects the high layer", func() {
		bob.sayCustom("setTargetTrackVariant", object{"trackId": "cam", "variant": "h"})
	}, notified(bob, "encodingSwitched", `"trackId":"cam","encoding":"h"`))
	s.step("ana speaks", func() { speaks.Store(true) }, notified(bob, "vadNotification", "speech"), notified(cy, "vadNotification", "speech"))
	s.step("ana changes metadata", func() {
		speaks.Store(false)
		ana.say("updateEndpointMetadata", object{"metadata": object{"name": "Ana", "hand": true}})
		ana.say("updateTrackMetadata", object{"trackId": "cam", "trackMetadata": object{"type": "camera", "active": true}})
	})
	s.step("ana disables and enables a layer", func() {
		ana.say("disableTrackEncoding", object{"trackId": "cam", "encoding": "h"})
		ana.say("enableTrackEncoding", object{"trackId": "cam", "encoding": "h"})
	})
	s.step("the backend changes bob's attributes", func() {
		bob.setRules(func(r *sfu.Rules) { r.Identity.Attributes = `{"role":"host"}` })
	})
	s.step("the backend mutes ana", func() { ana.setRules(func(r *sfu.Rules) { r.Muted = []string{"mic"} }) })
	s.step("the backend unmutes ana", func() { ana.setRules(func(r *sfu.Rules) { r.Muted = nil }) }, flows(bob, "0"))
	s.step("the backend sends a message", func() { s.room.Send(sfu.Message{JSON: []byte(`{"text":"hello"}`)}) })
	s.step("ana loses the permission for video", func() { ana.setRules(func(r *sfu.Rules) { r.Permissions.PublishVideo = false }) })
	s.step("ana regains it", func() { ana.setRules(func(r *sfu.Rules) { r.Permissions.PublishVideo = true }) }, flows(bob, "1"), flows(cy, "1"))
	s.step("the backend subscribes bob to the microphone only", func() {
		bob.setRules(func(r *sfu.Rules) { r.Subscriptions = &sfu.Subscriptions{Tracks: []string{"mic"}} })
	}, flows(bob, "0"))
	s.step("bob loses the permission to subscribe", func() { bob.setRules(func(r *sfu.Rules) { r.Permissions.Subscribe = false }) })
	s.step("bob may receive everything again", func() {
		bob.setRules(func(r *sfu.Rules) {
			r.Permissions.Subscribe = true
			r.Subscriptions = nil
		})
	}, flows(bob, "0", "1"))
	s.step("bob shares a screen", func() { bob.publish(screen("screen")) }, flows(ana, "2"), flows(cy, "2"))
	s.step("bob unpublishes it", func() { bob.unpublish("screen") })
	return ana, bob, cy
}

func TestFishjamSDK(t *testing.T) {
	t.Parallel()
	s := newScenario(t)
	ana, bob, cy := meeting(s, fishjamSDK, fjordClient)
	s.step("bob sends events that have no response", func() {
		bob.sayCustom("candidate", object{"sdpMLineIndex": 0})
		bob.sayCustom("prioritizeTrack", object{"trackId": "cam"})
		bob.say("setSelection", object{"audio": false, "video": false})
	})
	s.step("bob's metadata are too large", func() {
		bob.transmit(encode(t, object{"type": "updateEndpointMetadata", "data": object{"metadata": strings.Repeat("x", 600<<10)}}))
	})
	s.step("ana joins again, and her tracks have new ids", func() {
		ana.peer.Retire()
		s.remove(ana)
		s.join(ana)
		cam := camera("cam-2", "l", "m", "h")
		cam.Metadata = object{"type": "camera", "active": true}
		ana.publish(microphone("mic-2"), cam)
	}, flows(bob, "0", "1"), flows(cy, "0", "1"))
	s.step("ana disconnects", func() { ana.say("disconnect", nil) })
	s.step("bob's websocket closes", func() { s.remove(bob) }, receives("endpointRemoved", cy))
	s.compare("fishjam.txt")
}

// An SDK's first renegotiateTracks usually crosses the first offerData, and must not cost a round.
func TestFishjamSDKPublishesAtOnce(t *testing.T) {
	t.Parallel()
	s := newScenario(t)
	ana, bob := s.newClient("ana", fishjamSDK), s.newClient("bob", fishjamSDK)
	s.step("ana joins and publishes", func() {
		s.join(ana)
		ana.publish(microphone("mic"))
	})
	s.step("bob joins and publishes", func() {
		s.join(bob)
		bob.await("offerData")
		bob.publish(microphone("voice"))
	}, flows(bob, "1"), flows(ana, "1"))
	s.compare("fishjam-crossed.txt")
}

func TestFjordClient(t *testing.T) {
	t.Parallel()
	s := newScenario(t)
	ana, bob, cy := meeting(s, fjordClient, fishjamSDK)
	s.step("ana mutes", func() { ana.say("muteTrack", object{"trackId": "mic", "muted": true}) })
	s.step("ana unmutes", func() { ana.say("muteTrack", object{"trackId": "mic", "muted": false}) }, flows(bob, "0"))
	s.step("bob pauses and continues the video", func() {
		bob.say("pauseTrack", object{"trackId": "cam", "paused": true})
		bob.say("pauseTrack", object{"trackId": "cam", "paused": false})
		bob.say("pathRestored", object{})
	}, flows(bob, "1"))
	s.step("ana may not send messages", func() { ana.say("sendMessage", object{"ref": 1, "message": "hi"}) })
	s.step("ana gets the permission, and sends some", func() {
		ana.setRules(func(r *sfu.Rules) { r.Permissions.SendMessages = true })
		ana.say("sendMessage", object{"ref": 2, "message": "to all"})
		ana.say("sendMessage", object{"ref": 3, "to": "bob", "message": "to bob"})
		ana.say("sendMessage", object{"ref": 4, "to": "dee", "message": "to a peer that is not there"})
	})
	s.step("bob loses the websocket, and events in both directions", func() {
		bob.dropSocket()
		bob.say("updateEndpointMetadata", object{"metadata": object{"name": "Bob"}})
		ana.say("updateTrackMetadata", object{"trackId": "mic", "trackMetadata": object{"type": "microphone", "gain": 2}})
	}, flows(bob, "0", "1"))
	s.step("bob resumes", func() { bob.resume(bob.resumeID, nil) })
	s.step("ana cannot resume, and joins again with the same track ids", func() {
		ana.dropSocket()
		fallback := ana.connectData()
		fallback["fjordRejoin"] = object{"cause": "resume"}
		ana.resume("unknown", fallback)
		ana.connect()
		ana.await("connected")
		ana.publish(microphone("mic"), camera("cam", "l", "m", "h"))
	}, flows(bob, "0", "1"), flows(cy, "0", "1"))
	s.step("ana disconnects", func() { ana.say("disconnect", nil) })
	s.step("cy's websocket closes", func() { s.remove(cy) }, receives("endpointRemoved", bob))
	s.compare("fjord.txt")
}

func TestFjordClientSelects(t *testing.T) {
	t.Parallel()
	s := newScenario(t)
	ana := s.newClient("ana", fjordClient)
	bob := s.newClient("bob", kind{extensions: true, connect: object{"fjordSelection": object{"audio": true, "video": false}}})
	s.step("ana joins and publishes", func() {
		s.join(ana)
		ana.publish(microphone("mic"), camera("cam", "l", "m", "h"))
	})
	s.step("bob joins for audio only", func() { s.join(bob) }, flows(bob, "0"))
	s.step("bob selects the camera too, in its low layer", func() {
		bob.say("setSelection", object{"audio": true, "video": false, "tracks": object{"cam": true}})
		bob.sayCustom("setTargetTrackVariant", object{"trackId": "cam", "variant": "l"})
	}, flows(bob, "0", "1"), notified(bob, "encodingSwitched", `"trackId":"cam","encoding":"l"`))
	s.step("a selection changes nothing", func() { bob.say("setSelection", object{"audio": true, "video": true}) })
	s.step("bob deselects ana", func() {
		bob.say("setSelection", object{"audio": true, "video": true, "endpoints": object{"ana": false}})
	})
	s.step("ana mutes", func() { ana.say("muteTrack", object{"trackId": "mic", "muted": true}) })
	s.step("the backend takes the camera from bob's choice", func() {
		bob.setRules(func(r *sfu.Rules) {
			r.Subscriptions = &sfu.Subscriptions{Peers: []string{"ana"}, Except: []string{"cam"}}
		})
	})
	s.step("ana unpublishes the microphone", func() { ana.unpublish("mic") })
	s.step("ana disconnects", func() { ana.say("disconnect", nil) })
	s.compare("fjord-selection.txt")
}

func TestFjordClientAdaptsUplink(t *testing.T) {
	t.Parallel()
	s := newScenario(t)
	ana, bob := s.newClient("ana", fjordClient), s.newClient("bob", fjordClient)
	mic, speaks := voice("mic")
	s.step("bob joins", func() { s.join(bob) })
	s.step("ana publishes and speaks, and bob needs only the low layer", func() {
		speaks.Store(true)
		s.join(ana)
		ana.publish(mic, camera("cam", "l", "m", "h"))
		s.settle()
		bob.sayCustom("setTargetTrackVariant", object{"trackId": "cam", "variant": "l"})
	}, notified(ana, "vadNotification", "speech"), notified(ana, "layersWanted", `"l"`), notified(ana, "audioRedundancy", "false"))
	s.compare("fjord-uplink.txt")
}

func show(c *client, endpoint, track string) {
	c.say("showTracks", object{"tracks": []object{{"endpointId": endpoint, "trackId": track, "variant": "l"}}})
}

// joinPool returns when the batch with the client's own entry has arrived, which would otherwise race
// with its first negotiation.
func (s *scenario) joinPool(c *client) {
	s.join(c)
	c.await("roster")
}

func TestPoolClient(t *testing.T) {
	t.Parallel()
	s := newScenario(t)
	ana, bob, cy := s.newClient("ana", fjordClient), s.newClient("bob", poolClient), s.newClient("cy", poolClient)
	rosters := receives("roster", bob, cy)
	s.step("bob joins with a pool", func() { s.joinPool(bob) })
	s.step("ana joins without one", func() { s.join(ana) }, receives("roster", bob))
	s.step("ana publishes", func() { ana.publish(microphone("mic"), camera("cam", "l", "m", "h")) }, receives("roster", bob), flows(bob, "0"))
	s.step("bob shows the camera", func() { show(bob, "ana", "cam") }, flows(bob, "0", "2"), notified(bob, "encodingSwitched", `"trackId":"cam","encoding":"l"`))
	s.step("cy joins late with a pool", func() { s.joinPool(cy) }, rosters, flows(cy, "0"), notified(cy, "vadNotification", "silence"))
	s.step("ana changes her metadata", func() { ana.say("updateEndpointMetadata", object{"metadata": object{"name": "Ana"}}) }, rosters)
	s.step("ana changes a track's metadata", func() {
		ana.say("updateTrackMetadata", object{"trackId": "cam", "trackMetadata": object{"type": "camera", "active": true}})
	}, rosters)
	s.step("ana disables a layer", func() { ana.say("disableTrackEncoding", object{"trackId": "cam", "encoding": "h"}) }, rosters)
	s.step("ana mutes", func() { ana.say("muteTrack", object{"trackId": "mic", "muted": true}) }, rosters)
	s.step("ana unmutes", func() { ana.say("muteTrack", object{"trackId": "mic", "muted": false}) }, rosters, flows(bob, "0"))
	s.step("bob publishes", func() { bob.publish(microphone("voice")) }, rosters, flows(ana, "2"), flows(cy, "1"))
	s.step("the backend mutes bob", func() { bob.setRules(func(r *sfu.Rules) { r.Muted = []string{"voice"} }) }, rosters)
	s.step("bob unpublishes", func() { bob.unpublish("voice") }, rosters)
	s.step("the backend subscribes bob to the microphone only", func() {
		bob.setRules(func(r *sfu.Rules) { r.Subscriptions = &sfu.Subscriptions{Tracks: []string{"mic"}} })
	}, flows(bob, "0"))
	s.step("cy loses the permission to subscribe", func() { cy.setRules(func(r *sfu.Rules) { r.Permissions.Subscribe = false }) })
	s.step("cy regains it", func() { cy.setRules(func(r *sfu.Rules) { r.Permissions.Subscribe = true }) }, flows(cy, "0"))
	s.step("cy shows the camera, and deselects audio", func() {
		show(cy, "ana", "cam")
		cy.say("setSelection", object{"audio": false, "video": true})
	}, flows(cy, "2"))
	s.step("cy shows nothing", func() { cy.say("showTracks", object{"tracks": []object{}}) })
	s.step("cy disconnects", func() { cy.say("disconnect", nil) }, receives("roster", bob))
	s.step("bob loses the websocket, and resumes", func() {
		bob.dropSocket()
		bob.resume(bob.resumeID, nil)
	})
	s.step("ana joins again", func() {
		ana.peer.Retire()
		s.remove(ana)
		s.join(ana)
	}, receives("roster", bob))
	s.step("ana publishes again", func() {
		mic := microphone("mic")
		mic.Metadata = object{"type": "microphone", "again": true}
		ana.publish(mic, camera("cam", "l", "m", "h"))
	}, receives("roster", bob), flows(bob, "0"))
	s.step("ana disconnects", func() { ana.say("disconnect", nil) }, receives("roster", bob))
	s.compare("pool.txt")
}

func TestWHIP(t *testing.T) {
	t.Parallel()
	s := newScenario(t)
	whip, bob, cy := s.newClient("whip", httpClient), s.newClient("bob", fjordClient), s.newClient("cy", fishjamSDK)
	var lost <-chan struct{}
	s.step("bob joins", func() { s.join(bob) })
	s.step("an encoder publishes simulcast with rids of its own", func() {
		lost = s.addHTTPPeer(whip, "")
		whip.post(microphone("audio"), camera("video", "0", "1", "2"))
	}, flows(bob, "0", "1"))
	s.step("cy joins late", func() { s.join(cy) }, flows(cy, "0", "1"))
	s.step("bob publishes, and the encoder is not asked for an offer", func() { bob.publish(microphone("voice")) }, flows(cy, "2"))
	s.step("cy disconnects", func() { cy.say("disconnect", nil) })
	s.step("the backend mutes the encoder", func() { whip.setRules(func(r *sfu.Rules) { r.Muted = []string{"audio"} }) })
	s.step("the backend unmutes it", func() { whip.setRules(func(r *sfu.Rules) { r.Muted = nil }) }, flows(bob, "0"))
	s.step("the encoder loses the permission for video", func() { whip.setRules(func(r *sfu.Rules) { r.Permissions.PublishVideo = false }) })
	s.step("the encoder regains it", func() { whip.setRules(func(r *sfu.Rules) { r.Permissions.PublishVideo = true }) }, flows(bob, "1"))
	s.step("the encoder posts again, without simulcast", func() {
		whip.post(microphone("audio-2"), camera("video-2"))
		whip.awaitReplacement()
	})
	s.step("the encoder restarts ICE", func() { whip.patch() })
	s.step("the encoder stops, and is lost after ten seconds", func() {
		whip.media.close()
		wait.Receive(t, "the encoder is lost", lost)
		s.remove(whip)
	}, receives("endpointRemoved", bob))
	s.compare("whip.txt")
}

func TestWHEP(t *testing.T) {
	t.Parallel()
	s := newScenario(t)
	ana, bob, whep := s.newClient("ana", fjordClient), s.newClient("bob", fjordClient), s.newClient("whep", httpClient)
	s.step("ana joins and publishes", func() {
		s.join(ana)
		ana.publish(microphone("mic"), camera("cam", "l", "m", "h"))
	})
	s.step("bob joins and publishes", func() {
		s.join(bob)
		bob.await("offerData")
		bob.publish(microphone("voice"))
	}, flows(bob, "1", "2"), flows(ana, "2"))
	s.step("a player watches ana", func() {
		s.addHTTPPeer(whep, "ana")
		whep.post()
	}, flows(whep, "0", "1"))
	s.step("bob disconnects", func() { bob.say("disconnect", nil) })
	s.step("ana changes metadata", func() {
		ana.say("updateEndpointMetadata", object{"metadata": object{"name": "Ana"}})
		ana.say("updateTrackMetadata", object{"trackId": "cam", "trackMetadata": object{"type": "camera", "active": true}})
	})
	s.step("ana mutes", func() { ana.say("muteTrack", object{"trackId": "mic", "muted": true}) })
	s.step("ana unmutes", func() { ana.say("muteTrack", object{"trackId": "mic", "muted": false}) }, flows(whep, "0"))
	s.step("the player loses the permission to subscribe", func() { whep.setRules(func(r *sfu.Rules) { r.Permissions.Subscribe = false }) })
	s.step("the player regains it", func() { whep.setRules(func(r *sfu.Rules) { r.Permissions.Subscribe = true }) }, flows(whep, "0", "1"))
	s.step("ana unpublishes the camera", func() { ana.unpublish("cam") })
	s.step("another camera continues its m-line", func() { ana.publish(camera("cam-2")) }, flows(whep, "1"))
	s.step("ana joins again", func() {
		ana.peer.Retire()
		s.remove(ana)
		s.join(ana)
		ana.publish(microphone("mic"), camera("cam-2"))
	}, flows(whep, "0", "1"))
	s.step("the player posts again", func() {
		whep.post()
		whep.awaitReplacement()
	}, flows(whep, "0", "1"))
	s.step("the player's resource is deleted", func() { s.remove(whep) }, receives("endpointRemoved", ana))
	s.compare("whep.txt")
}
