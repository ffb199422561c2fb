//go:build e2e

package browser

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	pb "github.com/fjord-media/fjord/proto"
)

//fjord:soak TestCaptionsReachThoseWhoMayHearTheSpeaker has both protocols; this adds the real SDKs
func TestLiveKitCaptions(t *testing.T) {
	l := startLiveKit(t, lkSetup{nodes: 2})
	l.room = l.node(0).MustPostRoom(t, "").ID
	ana := l.Join(l.node(0), l.room, spanlab.Audio("mic"))
	worker := l.join(t, lkNode, "worker", lkJoin{at: l.node(1), claims: map[string]any{"kind": "agent"}})
	lea := l.join(t, lkChromium, "lea", lkJoin{at: l.node(1)})
	lea.decodes(worker.microphone())
	lea.evaluate(`void room.on("transcriptionReceived", ([s], from, track) =>
		(room.captions = (room.captions ?? "") + [from.identity, track?.kind, s.text, s.final].join(" ") + "|"))`, nil)
	worker.evaluate(`void room.registerTextStreamHandler("lk.transcription", async (reader, from) =>
		(room.captions = from.identity + " " + await reader.readAll()))`, nil)
	has := func(p *lkPeer, want string) {
		t.Helper()
		testkit.Within(t, mediaLimit, p.name+" has "+want, paced(func() bool {
			var got string
			p.evaluate(`room.captions ?? ""`, &got)
			return got == want
		}))
	}

	_, token := agentlab.Add(t, l.node(0).Fjord, l.room, `{}`)
	agentlab.Connect(t, l.node(0).Fjord, token).Send(agentlab.Caption(&pb.AgentRequest_Caption{Id: "1", PeerId: ana.Peer.ID, Text: "Hé", Final: true}))
	has(lea, ana.Peer.ID+" audio Hé true|")
	has(worker, ana.Peer.ID+" Hé")

	// The first stream is as the framework sends it. The second one is the agent's own text, sent at once.
	worker.evaluate(fmt.Sprintf(`room.localParticipant.streamText({ topic: "lk.transcription", senderIdentity: %q, attributes: { "lk.transcription_final": "false" } })
		.then(async (writer) => { await writer.write("Good"); await writer.write(" day"); await writer.close(); })
		.then(() => room.localParticipant.sendText("Bye", { topic: "lk.transcription", destinationIdentities: ["lea", %[1]q] })).then(() => null)`, ana.Peer.ID), nil)
	want := fmt.Sprintf("%[1]s Hé true|%[1]s Good false|%[1]s Good day false|%[1]s Good day true|%s Bye false|%[2]s Bye true|",
		ana.Peer.ID, peerOfIdentity(l.node(0), l.room, "worker").ID)
	var got strings.Builder
	defer func() { t.Log("Fjord's client has", got.String()) }()
	testkit.Within(t, mediaLimit, "the captions are "+want, func() bool {
		got.Reset()
		for _, e := range ana.Events() {
			var c struct {
				Speaker, Text string
				Final         bool
			}
			if e.Type == "caption" && json.Unmarshal(e.Data, &c) == nil {
				fmt.Fprintf(&got, "%s %s %t|", c.Speaker, c.Text, c.Final)
			}
		}
		return got.String() == want
	})
}
