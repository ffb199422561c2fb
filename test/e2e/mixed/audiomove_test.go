package mixed

// What the server's own listeners get of a speaker whose node restarts.

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/sounds"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
	pb "github.com/fjord-media/fjord/proto"
)

const packetTime = 20 * time.Millisecond

// scaleListeners are a WebRTC client, an agent and a phone that listen to a sounds.Scale.
type scaleListeners struct {
	mu           sync.Mutex
	client       map[int][]byte // by sounds.Numbered
	agent, phone []int16
}

func (l *scaleListeners) take(id string, track *webrtc.TrackRemote) {
	for {
		p, _, err := track.ReadRTP()
		if err != nil {
			return
		}
		if id == "scale" {
			l.mu.Lock()
			l.client[int(binary.BigEndian.Uint32(p.Payload[len(p.Payload)-4:]))] = p.Payload
			l.mu.Unlock()
		}
	}
}

func (l *scaleListeners) addAgent(t *testing.T, n *spanlab.Node, room string) {
	_, token := agentlab.Add(t, n.Fjord, room, `{}`)
	agentlab.Dial(t, n.Fjord, token).Read(func(d *pb.AgentResponse_TrackData) {
		l.mu.Lock()
		defer l.mu.Unlock()
		for _, v := range agentlab.Samples(d.GetData()) {
			if d.GetTrack().GetId() == "scale" {
				l.agent = append(l.agent, int16(v*32767))
			}
		}
	})
}

// addPhone calls the room. The phone sends a packet every two seconds, which keeps its call alive.
func (l *scaleListeners) addPhone(t *testing.T, c *spanlab.Cluster, n *spanlab.Node, room string) {
	n.Request(http.MethodPost, "/telephony/trunk", `{"direction":"inbound","numbers":["100"],"allowedAddresses":["0.0.0.0/0"]}`, nil)
	n.Request(http.MethodPost, "/telephony/rule", fmt.Sprintf(`{"roomId":%q}`, room), nil)
	media, err := c.Clients.Simulated.NewProcess().ListenUDP(netip.MustParseAddrPort(c.Clients.Addr() + ":4000"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = media.Close() })
	go func() {
		for buffer := make([]byte, 1500); ; {
			var p rtp.Packet
			size, from, err := media.ReadFrom(buffer)
			if err != nil || p.Unmarshal(buffer[:size]) != nil {
				return
			}
			l.mu.Lock()
			l.phone = append(l.phone, sound.FromG711(p.Payload, true)...)
			l.mu.Unlock()
			if p.SequenceNumber%100 == 0 {
				clear(buffer[12:size])
				_, _ = media.WriteTo(buffer[:size], from) // one may be lost
			}
		}
	}()
	signaling, err := c.Clients.Dial(t.Context(), "udp", n.Host.Addr()+":5060")
	if err != nil {
		t.Fatal(err)
	}
	offer := "v=0\r\nc=IN IP4 " + c.Clients.Addr() + "\r\nm=audio 4000 RTP/AVP 0\r\n"
	if status := telephone.NewCallerOn(t, signaling, "sip:7@carrier.example", "100").Request("INVITE", offer).Status(); status != http.StatusOK {
		t.Fatalf("the call gets %d", status)
	}
}

// heard finds the numbers of the packets in a listener's audio. A pitch gives only the number's remainder, and
// the time since the previous note gives the rest.
func (l *scaleListeners) heard(pcm []int16, rate int) map[int]bool {
	const cycle = sounds.ScaleNotes
	heard, notes, number := map[int]bool{}, sounds.AllNotes(pcm, rate), slices.Min(slices.Collect(maps.Keys(l.client)))
	for i, n := range notes {
		number += (n.Sample - notes[max(i-1, 0)].Sample) * 50 / rate
		number += ((n.Packet-number)%cycle+cycle+cycle/2)%cycle - cycle/2
		heard[number] = true
	}
	return heard
}

// lacks is the duration of the packets that the client has received, and that a listener has not played.
func (l *scaleListeners) lacks(heard map[int]bool, from, to int) (missing time.Duration) {
	for n := from; n < to; n++ {
		if l.client[n] != nil && !heard[n] {
			missing += packetTime
		}
	}
	return missing
}

// The speaker has 60 ms of RTT and 1 % of loss. The listeners stay on the room's node. Pion loses about 150 ms in
// each ICE restart, so they are compared with a client beside them.
func TestServerListenersHearASpeakerThatMoves(t *testing.T) {
	scale := sounds.Scale(3 * sounds.ScaleNotes).Opus(t)[2*sounds.ScaleNotes:]
	simlab.Simulate(t, func(t *testing.T) {
		resources := t.TempDir()
		c := spanlab.Start(t, map[string]string{"FJ_COMPONENTS_USED": "recording sip", "FJ_SIP_DIAL_IN": "true", "FJ_FFMPEG": "off", "FJ_RESOURCES_BASE_PATH": resources})
		p, owner, second, third := newPair(t, c)
		for _, n := range []*spanlab.Node{second, third} {
			c.Clients.Simulated.SetLink(n.Host.Simulated, netem.Shape{Delay: 30, Loss: 1})
			n.Host.Simulated.SetLink(c.Clients.Simulated, netem.Shape{Delay: 30, Loss: 1})
		}
		c.SetLinks(netem.Shape{Delay: 20})
		l := &scaleListeners{client: map[int][]byte{}}
		if _, err := c.Connect(owner.Address, owner.AddPeer(p.room), func(o *sfupeer.Options) { o.Take = l.take }); err != nil {
			t.Fatal(err)
		}
		l.addAgent(t, owner, p.room)
		l.addPhone(t, c, owner, p.room)
		var recording struct{ ID string }
		owner.Request(http.MethodPost, "/room/"+p.room+"/component", `{"type":"recording","options":{"format":"mp4"}}`, &recording)
		owner.Request(http.MethodPost, "/cluster/nodes/"+owner.Name+"/cordon", "", nil)

		speaker, speakFor := startScale(t, c, []string{second.Address, third.Address}, second.AddPeer(p.room), scale)
		marks := []int{speakFor(3 * time.Second)}
		for range 10 {
			stops := p.mediaNode(owner, speaker, owner)
			stops.Terminate()
			stops.Start()
			c.WaitTrunks(spanlab.Limit)
			marks = append(marks, speakFor(2*time.Second))
		}
		speakFor(2 * time.Second)
		owner.Request(http.MethodDelete, "/room/"+p.room+"/component/"+recording.ID, "", nil)
		if h := speaker.History(); h.Joins != 1 {
			t.Fatalf("the speaker has joined again: %+v", h)
		}

		names, _ := filepath.Glob(filepath.Join(resources, "raw_recordings", p.room, "*", speaker.Peer.ID+"_*"))
		if len(names) != 1 {
			t.Fatalf("the speaker has the files %q", names)
		}
		file, err := os.ReadFile(names[0])
		if err != nil {
			t.Fatal(err)
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		agent, phone := l.heard(l.agent, agentlab.Rate), l.heard(l.phone, telephone.Rate)
		for i, from := range marks[:len(marks)-1] {
			var lost, inFile time.Duration
			for n := from; n < marks[i+1]; n++ {
				if l.client[n] == nil {
					lost += packetTime
				} else if !bytes.Contains(file, l.client[n]) {
					inFile += packetTime
				}
			}
			atAgent, atPhone := l.lacks(agent, from, marks[i+1]), l.lacks(phone, from, marks[i+1])
			t.Logf("restart %d: the client lacks %v of %d packets; of the rest, the file lacks %v, the agent %v and the phone %v", i+1, lost, marks[i+1]-from, inFile, atAgent, atPhone)
			if inFile > 0 || max(atAgent, atPhone) > 60*time.Millisecond || lost > time.Duration(marks[i+1]-from)*packetTime/4 {
				t.Errorf("restart %d has cost too much audio", i+1)
			}
		}
	})
}

// All nodes restart in turn, so the speaker, the client that listens and the recording move. Both clients have
// 60 ms of RTT and 1 % of loss.
func TestRecordingLacksNothingInRollingRestarts(t *testing.T) {
	scale := sounds.Scale(2 * sounds.ScaleNotes).Opus(t)[sounds.ScaleNotes:]
	simlab.Simulate(t, func(t *testing.T) {
		c := spanlab.New(t)
		for range 3 {
			n := c.AddNode(map[string]string{"FJ_COMPONENTS_USED": "recording", "FJ_FFMPEG": "off", "FJ_RESOURCES_BASE_PATH": t.TempDir(), "FJ_PEER_HOST": ""})
			c.Clients.Simulated.SetLink(n.Host.Simulated, netem.Shape{Delay: 30, Loss: 1})
			n.Host.Simulated.SetLink(c.Clients.Simulated, netem.Shape{Delay: 30, Loss: 1})
			n.Start()
		}
		c.WaitTrunks(spanlab.Limit)
		c.SetLinks(netem.Shape{Delay: 20})
		room, owner, second, third := c.Room("")
		var recording struct{ ID string }
		owner.Request(http.MethodPost, "/room/"+room+"/component", `{"type":"recording","options":{"format":"mp4"}}`, &recording)
		l := &scaleListeners{client: map[int][]byte{}}
		c.ConnectResuming(c.Addresses(third), third.AddPeer(room), func(o *sfupeer.Options) { o.Take = l.take })
		speaker, speakFor := startScale(t, c, c.Addresses(second), second.AddPeer(room), scale)

		from := speakFor(3 * time.Second)
		to := from
		for range 10 {
			for _, n := range c.Nodes {
				n.Terminate()
				n.Start()
				c.WaitTrunks(spanlab.Limit)
				to = speakFor(2 * time.Second)
			}
		}
		speakFor(2 * time.Second)
		owner.Request(http.MethodDelete, "/room/"+room+"/component/"+recording.ID, "", nil)

		var parts []byte
		count := 0
		for _, n := range c.Nodes {
			names, _ := filepath.Glob(filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], "raw_recordings", room, "*", speaker.Peer.ID+"_*"))
			for _, name := range names {
				file, err := os.ReadFile(name)
				if err != nil {
					t.Fatal(err)
				}
				parts, count = append(parts, file...), count+1
			}
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		var lost time.Duration
		var missing, repeated []int
		for n := from; n < to; n++ {
			switch copies := bytes.Count(parts, sounds.Numbered(scale[n%len(scale)], n)); {
			case copies > 1:
				repeated = append(repeated, n)
			case l.client[n] == nil:
				lost += packetTime
			case copies == 0:
				missing = append(missing, n)
			}
		}
		spoken := time.Duration(to-from) * packetTime
		t.Logf("the client lacks %v of %v; of the rest, the %d parts lack %v", lost, spoken, count, time.Duration(len(missing))*packetTime)
		if len(missing)+len(repeated) > 0 {
			t.Errorf("the parts lack the packets %v, and repeat %v", missing, repeated)
		}
		if count <= 10 || lost > spoken/4 {
			t.Error("the recording has not moved in each round, or the client has received too little for a comparison")
		}
	})
}

// startScale connects a speaker that repeats packets with sounds.Numbered. speakFor waits while it sends more,
// and returns the number that it has reached.
func startScale(t *testing.T, c *spanlab.Cluster, addresses []string, a spanlab.Account, scale [][]byte) (_ *spanlab.ResumingPeer, speakFor func(time.Duration) int) {
	var sent atomic.Int64
	microphone := spanlab.Audio("scale")
	microphone.Payload = func(frame int) []byte {
		sent.Store(int64(frame))
		return sounds.Numbered(scale[frame%len(scale)], frame)
	}
	return c.ConnectResuming(addresses, a, nil, microphone), func(d time.Duration) int {
		until := sent.Load() + int64(d/packetTime)
		testkit.Within(t, spanlab.Limit, "the speaker continues", func() bool { return sent.Load() >= until })
		return int(until)
	}
}
