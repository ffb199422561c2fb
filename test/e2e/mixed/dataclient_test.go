package mixed

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/pion/ice/v4"
	"github.com/pion/webrtc/v4"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/simnet"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const dataSecret = "0123456789abcdef0123456789abcdef"

// dataLab is a simulated cluster whose LiveKit clients each have a machine.
type dataLab struct {
	*spanlab.Cluster
	t       *testing.T
	clients int
}

func startDataLab(t *testing.T, rtt float64) *dataLab {
	l := &dataLab{t: t, Cluster: startSigningWith(t, 2, "spanning", func(n *spanlab.Node) {
		delete(n.Env, "FJ_JOIN_KEY")
		n.Env["FJ_LIVEKIT_KEYS"] = "key: " + dataSecret
	})}
	for i, n := range l.Nodes {
		n.Host.Simulated.SetLink(l.Nodes[1-i].Host.Simulated, netem.Shape{Delay: rtt / 2})
	}
	return l
}

// dataClient is a LiveKit client with one connection and no media. It resumes through the other node when asked.
type dataClient struct {
	lab             *dataLab
	name, sid       string
	host            *testkit.Host
	pc              *webrtc.PeerConnection
	reliable, lossy *webrtc.DataChannel
	tasks           sync.WaitGroup

	mu      sync.Mutex
	sent    map[string]uint32          // by topic
	ages    map[string][]time.Duration // the same
	left    *lkpb.LeaveRequest
	resumes int
	step    string // of the next stall
	stall   time.Duration
}

// stallAt has the client stop once, before it dials, or when it gets "reconnect" or "answer". It
// returns the step of an earlier call that the client has not reached.
func (c *dataClient) stallAt(step string, lasts time.Duration) (missed string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	missed, c.step, c.stall = c.step, step, lasts
	return missed
}

func (c *dataClient) pass(step string) {
	c.mu.Lock()
	stalls, lasts := c.step == step, c.stall
	if stalls {
		c.step = ""
	}
	c.mu.Unlock()
	if stalls {
		freeze(c.lab.Cluster, c.host, lasts)
	}
}

func (l *dataLab) join(name string, node, kbps int) *dataClient {
	t := l.t
	l.clients++
	c := &dataClient{lab: l, name: name, host: l.AddClients(l.clients), sent: map[string]uint32{}, ages: map[string][]time.Duration{}}
	c.setDownlink(netem.Shape{Kbps: float64(kbps), Queue: 200})
	var settings webrtc.SettingEngine
	settings.SetNet(simnet.PionNet(c.host.Simulated))
	settings.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	settings.SetICETimeouts(time.Minute, time.Minute, time.Second)
	settings.SetSCTPRTOMax(2 * time.Second)
	var err error
	c.pc, err = webrtc.NewAPI(webrtc.WithSettingEngine(settings)).NewPeerConnection(webrtc.Configuration{})
	c.check(err)
	t.Cleanup(func() { _ = c.pc.Close(); c.tasks.Wait() })
	c.reliable, c.lossy = c.open("_reliable", nil), c.open("_lossy", &webrtc.DataChannelInit{Ordered: new(false), MaxRetransmits: new(uint16(0))})
	c.tasks.Go(func() {
		for c.signal(l.Nodes[node]) {
			node = 1 - node
		}
	})
	testkit.Within(t, spanlab.Limit, name+" connects", func() bool { return c.lossy.ReadyState() == webrtc.DataChannelStateOpen })
	time.Sleep(time.Second) // for the other node's roster
	return c
}

func (c *dataClient) check(err error) {
	if err != nil && c.lab.t.Context().Err() == nil {
		c.lab.t.Errorf("%s: %v", c.name, err)
	}
}

func (c *dataClient) setDownlink(shape netem.Shape) {
	shape.Delay = 20
	for _, n := range c.lab.Nodes {
		n.Host.Simulated.SetLink(c.host.Simulated, shape)
		c.host.Simulated.SetLink(n.Host.Simulated, netem.Shape{Delay: 20})
	}
}

func (c *dataClient) encode(m proto.Message) []byte {
	b, err := proto.Marshal(m)
	c.check(err)
	return b
}

// signal serves one websocket, and reports whether to resume.
func (c *dataClient) signal(n *spanlab.Node) bool {
	ctx, cancel := context.WithCancel(c.lab.t.Context())
	defer cancel()
	c.pass("dial")
	request := c.encode(&lkpb.WrappedJoinRequest{JoinRequest: c.encode(&lkpb.JoinRequest{ClientInfo: &lkpb.ClientInfo{Protocol: 16}, Reconnect: c.sid != "", ParticipantSid: c.sid})})
	ws, _, err := websocket.Dial(ctx, "ws://"+n.Address+"/rtc/v1?join_request="+base64.URLEncoding.EncodeToString(request)+"&access_token="+dataToken(c.name, "roomJoin"),
		&websocket.DialOptions{HTTPClient: n.Client()})
	if c.check(err); err != nil {
		return false
	}
	defer func() { _ = ws.CloseNow() }()
	say := func(r *lkpb.SignalRequest) { _ = ws.Write(ctx, websocket.MessageBinary, c.encode(r)) } // the read reports an error
	offer := func(restart bool) {
		d, err := c.pc.CreateOffer(&webrtc.OfferOptions{ICERestart: restart})
		c.check(cmp.Or(err, c.pc.SetLocalDescription(d)))
		say(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_Offer{Offer: &lkpb.SessionDescription{Type: "offer", Sdp: d.SDP}}})
	}
	c.tasks.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(time.Second) {
			say(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_Ping{Ping: 1}})
		}
	})
	for {
		_, data, err := ws.Read(ctx)
		r := &lkpb.SignalResponse{}
		if err != nil || proto.Unmarshal(data, r) != nil || r.GetLeave() != nil {
			c.mu.Lock()
			defer c.mu.Unlock()
			if websocket.CloseStatus(err) == websocket.StatusServiceRestart || r.GetLeave().GetAction() == lkpb.LeaveRequest_RESUME {
				c.resumes++
				return true
			}
			c.left = cmp.Or(r.GetLeave(), &lkpb.LeaveRequest{})
			return false
		}
		switch {
		case r.GetJoin() != nil:
			c.sid = r.GetJoin().GetParticipant().GetSid()
			offer(false)
		case r.GetReconnect() != nil:
			c.pass("reconnect")
			offer(true)
		case r.GetAnswer() != nil:
			c.pass("answer")
			c.check(c.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: r.GetAnswer().Sdp}))
		}
	}
}

func dataToken(identity, grant string) string {
	return testkit.SignJWT(dataSecret, `{"alg":"HS256"}`, fmt.Sprintf(`{"iss":"key","sub":%q,"exp":4e9,"video":{%q:true,"room":"r"}}`, identity, grant))
}

// open checks the order of each reliable topic, and notes the age of each packet.
func (c *dataClient) open(label string, init *webrtc.DataChannelInit) *webrtc.DataChannel {
	d, err := c.pc.CreateDataChannel(label, init)
	c.check(err)
	d.OnMessage(func(m webrtc.DataChannelMessage) {
		var p lkpb.DataPacket
		c.check(proto.Unmarshal(m.Data, &p))
		topic, payload := p.GetUser().GetTopic(), p.GetUser().GetPayload()
		c.mu.Lock()
		defer c.mu.Unlock()
		if n := binary.BigEndian.Uint32(payload); init == nil && int(n) != len(c.ages[topic]) && !c.lab.t.Failed() {
			c.check(fmt.Errorf("packet %d of %s follows %d others", n, topic, len(c.ages[topic])))
		}
		c.ages[topic] = append(c.ages[topic], time.Since(time.UnixMilli(int64(binary.BigEndian.Uint64(payload[4:])))))
	})
	return d
}

func dataPayload(number uint32, size int) []byte {
	payload := make([]byte, size)
	binary.BigEndian.PutUint32(payload, number)
	binary.BigEndian.PutUint64(payload[4:], uint64(time.Now().UnixMilli()))
	return payload
}

func (c *dataClient) send(d *webrtc.DataChannel, topic string, size int, to ...string) {
	c.mu.Lock()
	user := &lkpb.UserPacket{Topic: &topic, Payload: dataPayload(c.sent[topic], size)}
	c.sent[topic]++
	c.mu.Unlock()
	c.check(d.Send(c.encode(&lkpb.DataPacket{DestinationIdentities: to, Value: &lkpb.DataPacket_User{User: user}})))
}

// sendFile sends packets of 15 kB in the background, with the client's name as their topic.
func (c *dataClient) sendFile(packets int, to ...string) {
	c.tasks.Go(func() {
		for n := 0; n < packets && c.lab.t.Context().Err() == nil; {
			if c.reliable.BufferedAmount() > 500_000 {
				time.Sleep(20 * time.Millisecond)
				continue
			}
			c.send(c.reliable, c.name, 15_000, to...)
			n++
		}
	})
}

func (c *dataClient) state(topic string) (ages []time.Duration, left *lkpb.LeaveRequest, resumes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.ages[topic]), c.left, c.resumes
}

// gets waits for so many packets of a topic, and returns the median and the highest of their ages.
func (c *dataClient) gets(topic string, count int, within time.Duration) (median, most time.Duration) {
	t := c.lab.t
	t.Helper()
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		ages, left, _ := c.state(topic)
		if left != nil || time.Since(began) > within {
			t.Fatalf("%s has %d of %d packets of %s; leave: %v", c.name, len(ages), count, topic, left)
		}
		if slices.Sort(ages); len(ages) >= count {
			median, most = ages[len(ages)/2], ages[len(ages)-1]
			t.Logf("%s has %d packets of %s after %v: median age %v, at most %v", c.name, len(ages), topic, time.Since(began), median, most)
			return median, most
		}
	}
}

// sendData is the backend's request.
func (l *dataLab) sendData(number uint32, to string) {
	l.t.Helper()
	body := fmt.Sprintf(`{"room":"r","topic":"backend","destination_identities":[%q],"data":%q}`, to, base64.StdEncoding.EncodeToString(dataPayload(number, 100)))
	if status, text, err := l.Nodes[0].As(dataToken("backend", "roomAdmin")).Do(http.MethodPost, "/twirp/livekit.RoomService/SendData", body); status != http.StatusOK {
		l.t.Errorf("SendData: %d %s %v", status, text, err)
	}
}
