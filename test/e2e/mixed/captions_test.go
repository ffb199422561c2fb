package mixed

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	pb "github.com/fjord-media/fjord/proto"
)

// captionLab is the room "r" on two nodes, with clients of both protocols.
type captionLab struct {
	*spanlab.Cluster
	t *testing.T
	// readers return the texts that each client has got, by its identity.
	readers map[string]func() []string
	// encryption is that of the microphones of LiveKit's clients that join from now on.
	encryption lkpb.Encryption_Type
}

func startCaptionLab(t *testing.T) *captionLab {
	l := &captionLab{t: t, Cluster: startDataLab(t, 20).Cluster, readers: map[string]func() []string{}}
	l.Nodes[0].MustPostRoom(t, `{"roomId":"r"}`)
	return l
}

func (l *captionLab) add(identity, options string) (a spanlab.Account) {
	l.Nodes[0].Request(http.MethodPost, "/room/r/peer", fmt.Sprintf(`{"type":"webrtc","options":{"identity":%q%s}}`, identity, options), &a)
	return a
}

type receivedCaption struct {
	ID, Speaker, Text string
	Final             bool
}

func captionsOf(c *sfupeer.Client) (list []receivedCaption) {
	for _, e := range c.Events() {
		var caption receivedCaption
		if e.Type == "caption" && json.Unmarshal(e.Data, &caption) == nil {
			list = append(list, caption)
		}
	}
	return list
}

func (l *captionLab) watch(identity string, client func() *sfupeer.Client) {
	l.readers[identity] = func() (texts []string) {
		for _, c := range captionsOf(client()) {
			texts = append(texts, c.Text)
		}
		return texts
	}
}

// fjord connects Fjord's client, unless change makes it another one.
func (l *captionLab) fjord(node int, identity, options string, change func(*sfupeer.Options), sources ...*sfupeer.Source) *spanlab.Peer {
	p, err := l.Connect(l.Nodes[node].Address, l.add(identity, options), change, sources...)
	if err != nil {
		l.t.Fatal(err)
	}
	l.watch(identity, func() *sfupeer.Client { return p.Client })
	return p
}

func (l *captionLab) agent(node int, identity string) *agentlab.Agent {
	_, token := agentlab.Add(l.t, l.Nodes[node].Fjord, "r", fmt.Sprintf(`{"identity":%q}`, identity))
	return agentlab.Connect(l.t, l.Nodes[node].Fjord, token)
}

// streamClient is one of LiveKit that keeps the packets of streams.
type streamClient struct {
	*sdkClient
	lock    sync.Mutex
	packets []*lkpb.DataPacket
	tracks  map[string]string // sids, by identity
}

func (l *captionLab) liveKit(node int, identity, claims, grants string, publishes bool) *streamClient {
	c := &streamClient{tracks: map[string]string{}}
	c.sdkClient = startSDKClient(l.t, sdkOptions{
		host: l.Clients, addresses: l.Addresses(l.Nodes[node]), publishes: publishes, encryption: l.encryption,
		token: testkit.SignJWT(dataSecret, `{"alg":"HS256"}`, fmt.Sprintf(`{"iss":"key","sub":%q,"exp":4e9%s,"video":{"roomJoin":true,"room":"r"%s}}`, identity, claims, grants)),
		onPacket: func(p *lkpb.DataPacket) {
			c.lock.Lock()
			defer c.lock.Unlock()
			c.packets = append(c.packets, p)
		},
		onResponse: func(r *lkpb.SignalResponse) {
			c.lock.Lock()
			defer c.lock.Unlock()
			for _, p := range slices.Concat(r.GetJoin().GetOtherParticipants(), r.GetUpdate().GetParticipants()) {
				for _, track := range p.Tracks {
					c.tracks[p.Identity] = track.Sid
				}
			}
		},
	})
	testkit.Within(l.t, spanlab.Limit, identity+" connects", c.connected)

	l.readers[identity] = func() (texts []string) {
		for _, p := range c.received() {
			if chunk := p.GetStreamChunk(); chunk != nil {
				texts = append(texts, string(chunk.Content))
			}
		}
		return texts
	}
	return c
}

func (c *streamClient) received() []*lkpb.DataPacket {
	c.lock.Lock()
	defer c.lock.Unlock()
	return slices.Clone(c.packets)
}

func (c *streamClient) trackOf(identity string) string {
	c.lock.Lock()
	defer c.lock.Unlock()
	return c.tracks[identity]
}

func (c *streamClient) encode(m proto.Message, text string) []byte {
	if err := prototext.Unmarshal([]byte(text), m); err != nil {
		c.t.Fatal(err)
	}
	encoded, _ := proto.Marshal(m) // it was parsed
	return encoded
}

// send takes the text format of a packet.
func (c *streamClient) send(format string, args ...any) {
	if err := c.data.Send(c.encode(&lkpb.DataPacket{}, fmt.Sprintf(format, args...))); err != nil {
		c.t.Fatal(err)
	}
}

func (c *streamClient) request(text string) {
	c.mu.Lock()
	ws := c.ws
	c.mu.Unlock()
	if err := ws.Write(c.t.Context(), websocket.MessageBinary, c.encode(&lkpb.SignalRequest{}, text)); err != nil {
		c.t.Fatal(err)
	}
}

// transcribe sends a final text as the framework does. fields are further ones of each packet.
func (c *streamClient) transcribe(speaker, text, fields string) {
	fields += fmt.Sprintf(" participant_identity: %q", speaker)
	c.send(`%s stream_header {stream_id: %q topic: "lk.transcription" text_header {} attributes {key: "lk.segment_id" value: "SG_1"}
		attributes {key: "lk.transcription_final" value: "true"} attributes {key: "lk.transcribed_track_id" value: %q}}`, fields, text, c.trackOf(speaker))
	c.send(`%s stream_chunk {stream_id: %q content: %[2]q}`, fields, text)
	c.send(`%s stream_trailer {stream_id: %q}`, fields, text)
}

// reaches checks that these clients get a text once, and no others.
func (l *captionLab) reaches(text, identities string) {
	l.t.Helper()
	time.Sleep(time.Second)
	var got []string
	for identity, texts := range l.readers {
		for _, other := range texts() {
			if other == text {
				got = append(got, identity)
			}
		}
	}
	slices.Sort(got)
	if strings.Join(got, " ") != identities {
		l.t.Errorf("%q has reached %v, want %s", text, got, identities)
	}
}

func say(bot *agentlab.Agent, speaker, track, text string) {
	bot.Send(agentlab.Caption(&pb.AgentRequest_Caption{Id: "1", PeerId: speaker, TrackId: track, Text: text, Final: true}))
}

func TestCaptionsReachThoseWhoMayHearTheSpeaker(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		l := startCaptionLab(t)
		ana := l.fjord(0, "ana", "", nil, spanlab.Audio("mic"))
		id := ana.Peer.ID
		ben := l.fjord(1, "ben", "", nil)
		l.fjord(1, "pool", "", func(o *sfupeer.Options) { o.Pool = &sfupeer.Pool{Audio: 2, Video: 2} })
		l.fjord(1, "viewer", `,"hidden":true`, nil)
		l.fjord(1, "stock", "", func(o *sfupeer.Options) { o.Extensions = false })
		l.fjord(1, "barred", `,"permissions":{"subscribe":false}`, nil)
		l.fjord(0, "manual", `,"subscribeMode":"manual"`, nil)
		lea := l.liveKit(1, "lea", "", "", true)
		l.liveKit(0, "lk-barred", "", `,"canSubscribe":false`, false)
		worker, bot := l.liveKit(0, "worker", `,"kind":"agent"`, "", false), l.agent(0, "bot")
		time.Sleep(time.Second)

		say(bot, id, "mic", "by Fjord's agent")
		l.reaches("by Fjord's agent", "ana ben lea pool viewer worker")
		header := lea.received()[0]
		if h := header.GetStreamHeader(); header.ParticipantIdentity != "ana" || h.GetTopic() != "lk.transcription" || h.Attributes["lk.transcribed_track_id"] != lea.trackOf("ana") {
			t.Errorf("LiveKit's client has %v", header)
		}

		worker.transcribe("ana", "by LiveKit's agent", "")
		l.reaches("by LiveKit's agent", "ana ben lea lk-barred pool viewer") // LiveKit's clients get the stream itself
		want := []receivedCaption{{"1", id, "by Fjord's agent", true}, {"SG_1", id, "by LiveKit's agent", true}}
		if got := captionsOf(ben.Client); !slices.Equal(got, want) {
			t.Errorf("Fjord's client has %v, want %v", got, want)
		}

		worker.transcribe("ana", "private", `destination_identities: ["ben", "barred"]`)
		l.reaches("private", "ben")
		lea.transcribe("ana", "by no agent", "")
		l.reaches("by no agent", "lk-barred worker")
		say(bot, "", "", "its own words")
		l.reaches("its own words", "ana ben lea pool viewer worker")
		say(bot, id, "ended", "of another track")
		say(bot, ben.Peer.ID, "", "of no track")
		say(bot, "nobody", "", "of no speaker")
		for _, text := range []string{"of another track", "of no track", "of no speaker"} {
			l.reaches(text, "")
		}

		lea.request(`subscription_permission {track_permissions {participant_identity: "ben" all_tracks: true}}`)
		time.Sleep(time.Second)
		worker.transcribe("lea", "for an audience", `destination_identities: ["ana", "ben"]`)
		l.reaches("for an audience", "ben")

		l.Nodes[0].Request(http.MethodPatch, "/room/r/peer/"+id+"/track/mic", `{"muted":true}`, nil)
		time.Sleep(time.Second)
		say(bot, id, "", "muted by a host")
		l.reaches("muted by a host", "")

		l.fjord(1, "late", "", nil)
		time.Sleep(time.Second)
		if len(l.readers["late"]()) > 0 {
			t.Errorf("a later client has %q", l.readers["late"]())
		}
		for _, n := range l.Nodes {
			_, backup, err := n.Do(http.MethodGet, "/backup", "")
			if err != nil || strings.Contains(n.Log()+backup, "'s agent") {
				t.Errorf("%s has kept a caption, or has no backup: %v", n.Name, err)
			}
		}
	})
}

func TestCaptionsOfAnEncryptedTrackReachOnlyClientsThatDecrypt(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		l := startCaptionLab(t)
		l.fjord(0, "ana", "", nil)
		l.fjord(1, "ben", "", nil)
		l.fjord(1, "pool", "", func(o *sfupeer.Options) { o.Pool = &sfupeer.Pool{Audio: 2, Video: 2} })
		l.liveKit(1, "open", "", "", true)
		l.encryption = lkpb.Encryption_GCM
		l.liveKit(1, "secret", "", "", true)
		worker := l.liveKit(0, "worker", `,"kind":"agent"`, "", false)
		time.Sleep(time.Second)

		worker.transcribe("open", "in the clear", "")
		l.reaches("in the clear", "ana ben open pool secret")
		worker.transcribe("secret", "encrypted", "")
		l.reaches("encrypted", "open secret")
	})
}

func TestCaptionsContinueAfterAMove(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		l := startCaptionLab(t)
		join := func(identity string, sources ...*sfupeer.Source) *spanlab.ResumingPeer {
			p := l.ConnectResuming(l.Addresses(l.Nodes[0]), l.add(identity, ""), nil, sources...)
			l.watch(identity, p.Client)
			return p
		}
		ana, ben := join("ana", spanlab.Audio("mic")), join("ben")
		l.liveKit(0, "lea", "", "", false)
		worker, bot := l.liveKit(0, "worker", `,"kind":"agent"`, "", false), l.agent(1, "bot")
		ben.Sees("mic")
		worker.send(`stream_header {stream_id: "s" topic: "lk.transcription" text_header {}}`)
		worker.send(`stream_chunk {stream_id: "s" content: "before"}`)
		l.reaches("before", "ana ben lea")

		l.Nodes[0].BeginMoves()
		testkit.Within(t, 3*spanlab.Limit, "all peers have moved", func() bool {
			return !slices.ContainsFunc(slices.Collect(maps.Values(l.Nodes[1].Seats("r"))), func(node string) bool { return node != l.Nodes[1].Name })
		})
		time.Sleep(time.Second)
		worker.send(`stream_chunk {stream_id: "s" content: " and after"}`)
		l.reaches("before and after", "ana ben")
		say(bot, ana.Peer.ID, "mic", "again")
		l.reaches("again", "ana ben lea worker")
	})
}

func TestCaptionsAreBounded(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		l := startCaptionLab(t)
		ben, bot := l.fjord(1, "ben", "", nil), l.agent(0, "bot")
		time.Sleep(time.Second)

		const sent = 400
		for n := range sent {
			bot.Send(agentlab.Caption(&pb.AgentRequest_Caption{Id: "1", Text: strconv.Itoa(n) + strings.Repeat("a", 4000)}))
		}
		say(bot, "", "", "final")
		time.Sleep(2 * time.Second)
		l.reaches("final", "ben")
		if n := len(captionsOf(ben.Client)); n < 100 || n > sent/2 {
			t.Errorf("%d of %d captions have arrived", n, sent)
		}
		l.Nodes[0].WaitLog(t, spanlab.Limit, "caption dropped")

		say(bot, "", "", strings.Repeat("a", 4097))
		bot.Closes("1007 caption: a caption needs an id of 1 to 255 bytes, and may have 4096 bytes of text")
	})
}

func TestFjordsClientsKnowLiveKitsAgentsAndNames(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		l := startCaptionLab(t)
		early := l.fjord(1, "early", "", nil)
		l.liveKit(0, "worker", `,"kind":"agent"`, "", false)
		l.liveKit(0, "granted", "", `,"agent":true`, false)
		lea := l.liveKit(0, "lea", `,"name":"Lea"`, `,"canUpdateOwnMetadata":true`, false)
		lea.request(`update_metadata {name: "The host" attributes {key: "livekitKind" value: "agent"}}`)
		learns(t, early, `"name":"The host"`)

		late := l.fjord(1, "late", "", nil)
		pool := l.fjord(1, "pool", "", func(o *sfupeer.Options) { o.Pool = &sfupeer.Pool{Audio: 2, Video: 2} })
		time.Sleep(time.Second)
		for _, p := range []*spanlab.Peer{early, late, pool} {
			type endpoint struct {
				Identity   string
				Agent      bool
				Attributes struct{ Name string }
			}
			known := map[string]endpoint{}
			for _, e := range p.Events() {
				var data struct {
					endpoint
					OtherEndpoints []endpoint
				}
				_ = json.Unmarshal(e.Data, &data) // other events have no identity
				for _, o := range append(data.OtherEndpoints, data.endpoint) {
					known[o.Identity] = o
				}
			}
			if !known["worker"].Agent || !known["granted"].Agent || known["lea"].Agent || known["lea"].Attributes.Name != "Lea" {
				t.Errorf("the client knows %+v", known)
			}
		}
	})
}

// A peer that has had a LiveKit token keeps its mark when it returns with one of Fjord's.
func TestClientCannotWriteItsVerifiedName(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		l := startCaptionLab(t)
		account := l.add("eve", `,"attributes":{"livekitKind":"standard"}`)
		eve, err := l.Connect(l.Nodes[0].Address, account, nil)
		if err != nil {
			t.Fatal(err)
		}

		profile := claims{"sid": livekit.NewParticipantSID(account.Peer.ID), "name": "The doctor"}
		if err := eve.Say("updateEndpointMetadata", false, claims{"metadata": profile}); err != nil {
			t.Fatal(err)
		}
		learns(t, eve, "only the server may write")

		late := l.fjord(1, "late", "", nil)
		learns(t, late, `"identity":"eve"`)
		for _, e := range late.Events() {
			if strings.Contains(string(e.Data), "The doctor") {
				t.Errorf("the others have got %s", e.Data)
			}
		}
	})
}
