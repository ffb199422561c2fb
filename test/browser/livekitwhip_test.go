//go:build e2e

package browser

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// lkEncoder is ffmpeg as the participant "studio".
type lkEncoder struct {
	*testkit.Process
	video, voice lkMedia
}

// publishWHIP sends a tone and the frames of random/label.js to /whip/v1, with a token of the server SDK.
func (b *lkBackend) publishWHIP(n *spanlab.Node, name string) lkEncoder {
	l := b.lab
	label := l.nextLabel()
	e := lkEncoder{video: lkMedia{from: "studio", kind: "video", label: label}, voice: lkMedia{from: "studio", kind: "audio", pitch: 300 + 50*(label%13)}}

	var token string
	b.call("joinToken", map[string]any{"options": map[string]any{"identity": "studio", "name": name, "metadata": "live", "attributes": map[string]string{"role": "stage"}}}, &token)

	channel := func(shift int) string { return fmt.Sprintf("'if(lt(X,W/2),%d,15*mod(N,17))'", 85*((label>>shift)&3)) }
	picture := fmt.Sprintf("color=size=160x96:rate=10,format=gbrp,geq=r=%s:g=%s:b=%s,format=yuv420p", channel(4), channel(2), channel(0))
	e.Process = testkit.Start(l.t, testkit.Command{Name: "ffmpeg", Path: testkit.WHIPFFmpeg(l.t), Host: l.host, Args: strings.Fields(fmt.Sprintf(
		"-v error -nostdin -re -f lavfi -i %s -re -f lavfi -i sine=%d -c:v libx264 -bf 0 -g 10 -tune zerolatency -c:a libopus -ar 48000 -ac 2 "+
			"-handshake_timeout 30000 -f whip -authorization %s http://%s/whip/v1", picture, e.voice.pitch, token, n.Address))})
	return e
}

// onOneAndTwoNodes leaves the single node to the long form.
func onOneAndTwoNodes(t *testing.T, env map[string]string, test func(*testing.T, *lkLab, *lkBackend)) {
	counts := []int{2}
	if soak() {
		counts = append(counts, 1)
	}
	for _, nodes := range counts {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			l, b := startLiveKitBackend(t, lkSetup{nodes: nodes, env: env})
			b.use(l.node(0), "Zürich / 1", false)
			test(t, l, b)
		})
	}
}

// fallsSilent waits until the energy of a track no longer grows.
func (p *lkPeer) fallsSilent(sid string) {
	p.t.Helper()
	readings := map[string]int{}
	p.until("no longer hears "+sid, func(v lkView) bool {
		for _, track := range v.Tracks {
			if energy := fmt.Sprintf("%.4f", track.Value); track.SID == sid {
				readings[energy]++
				return readings[energy] > 5
			}
		}
		return false
	})
}

// An encoder creates its room, is decoded, muted and removed, and replaces and is replaced by its identity.
func TestLiveKitWHIP(t *testing.T) {
	overlap(t, light)
	onOneAndTwoNodes(t, nil, func(t *testing.T, l *lkLab, b *lkBackend) {
		// joined waits for the participant with a name, and for both of its tracks.
		joined := func(name string) (sid string) {
			testkit.Within(t, mediaLimit, name+" publishes", paced(func() bool {
				sid = b.run(`const p = (await api.listParticipants(name)).find((p) => p.name === %q); return p?.tracks.length === 2 ? p.sid : ""`, name)
				return sid != ""
			}))
			return sid
		}
		enters := func(sid string) []string {
			return []string{"participant_joined " + sid, "track_published " + sid, "track_published " + sid}
		}
		leaves := func(sid string) []string {
			return []string{"track_unpublished " + sid, "track_unpublished " + sid, "participant_left " + sid}
		}

		first := b.publishWHIP(l.node(0), "First")
		sid := joined("First")
		b.receives(append([]string{"room_started " + b.run(`return (await api.listRooms([name]))[0].sid`)}, enters(sid)...)...)
		ana, anaSID := b.admit("ana", 1)
		b.receives("participant_joined " + anaSID)
		voice := ana.decodes(first.video, first.voice).track(first.voice).SID
		ana.observes(`((p) => p.name === "First" && p.metadata === "live" && p.attributes.role === "stage")(room.remoteParticipants.get("studio"))`)

		b.run(`assert((await api.mutePublishedTrack(name, "studio", %q, true)).muted)`, voice)
		ana.fallsSilent(voice)
		b.run(`assert(!(await api.mutePublishedTrack(name, "studio", %q, false)).muted)`, voice)
		ana.decodes(first.voice)

		// The first replacement is on the same node, and the second on another.
		var encoder lkEncoder
		for i, name := range []string{"Second", "Third"} {
			encoder = b.publishWHIP(l.node(i), name)
			before := sid
			sid = joined(name)
			b.receives(append(leaves(before), enters(sid)...)...)
			ana.decodes(encoder.video, encoder.voice)
			ana.observes(fmt.Sprintf(`((p) => p?.name === %q && p.trackPublications.size === 2)(room.remoteParticipants.get("studio"))`, name))
		}

		encoder.Signal(t, syscall.SIGINT) // it sends the DELETE
		b.receives(leaves(sid)...)

		// A client and an encoder replace each other. The first client has its media on the other node,
		// and the second on that of the encoder which it replaces.
		var displaced []string
		for _, name := range []string{"Fourth", "Fifth"} {
			client, clientSID := b.admit("studio", 0)
			b.receives(append(displaced, "participant_joined "+clientSID)...)
			ana.decodes(client.microphone())
			b.receives("track_published " + clientSID)

			encoder = b.publishWHIP(l.node(1), name)
			sid = joined(name)
			b.receives(append([]string{"track_unpublished " + clientSID, "participant_left " + clientSID}, enters(sid)...)...)
			client.until("is disconnected", func(v lkView) bool { return v.emitted("Disconnected") > 0 })
			client.never("Reconnecting")
			ana.decodes(encoder.video, encoder.voice)
			displaced = leaves(sid)
		}

		b.run(`await api.removeParticipant(name, "studio")`)
		b.receives(leaves(sid)...)
		ana.observes(`room.remoteParticipants.size === 0`)
		ana.never(lkRecoveries...)
	})
}

// The variables that stand for the section room of livekit.yaml.
func TestLiveKitRoomSettings(t *testing.T) {
	overlap(t, light)
	env := map[string]string{"FJ_LIVEKIT_MAX_PARTICIPANTS": "2", "FJ_LIVEKIT_EMPTY_TIMEOUT": "600", "FJ_LIVEKIT_ENABLE_REMOTE_UNMUTE": "true"}
	onOneAndTwoNodes(t, env, func(t *testing.T, l *lkLab, b *lkBackend) {
		ana := l.join(t, lkChromium, "ana", lkJoin{at: l.node(1)})
		ben, _ := b.admit("ben", 0)
		b.run(`const settings = (room) => [room.maxParticipants, room.emptyTimeout];
			assert.deepEqual(settings((await api.listRooms([name]))[0]), [2, 600]);
			assert.deepEqual(settings(await api.createRoom({name: "plain"})), [2, 600]);
			assert.deepEqual(settings(await api.createRoom({name: "own", maxParticipants: 5, emptyTimeout: 9})), [5, 9]);
			const response = await fetch("http://%s/rtc/validate?access_token=%s");
			assert.deepEqual([response.status, await response.text()], [403, "room is full\n"])`, l.node(0).Address, lkToken(l.room, "third", nil))

		for speaker, listener := range map[*lkPeer]*lkPeer{ana: ben, ben: ana} {
			voice := speaker.microphone()
			sid := listener.decodes(voice).track(voice).SID
			setMuted := func(muted bool) {
				b.run(`assert.equal((await api.mutePublishedTrack(name, %q, %q, %t)).muted, %[3]t)`, speaker.name, sid, muted)
			}

			setMuted(true)
			listener.fallsSilent(sid)
			setMuted(false)
			listener.decodes(voice)
			if speaker != ana {
				continue
			}

			ana.evaluate(`[...room.localParticipant.trackPublications.values()][0].mute().then(() => {})`, nil)
			listener.fallsSilent(sid)
			setMuted(false)
			listener.decodes(voice)
		}
	})
}
