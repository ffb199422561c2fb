package signalclient

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"
	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/testkit"
	pb "github.com/fjord-media/fjord/proto"
)

// Flooder is the identity of the client of a Flood.
const Flooder = "flooder"

// Flood is a client of a Fjord node that repeats one kind of message.
type Flood struct {
	Name string
	// Budget is the label under which the node counts that it limits the client.
	Budget string
	open   func(*Flooding) (repeat func(n int) error, err error)
}

// Flooding is a Flood that has connected.
type Flooding struct {
	// Client is nil unless it has a LiveKit session.
	Client *Client

	server Server
	room   string
	life   context.Context
	end    context.CancelFunc
	tasks  sync.WaitGroup
	repeat func(n int) error
}

// Floods lists one or more for each budget and dialect.
func Floods() []Flood {
	return []Flood{
		{"LiveKit attributes", "updates", liveKit("", (*Client).SetNumber)},
		{"LiveKit attributes beside 10 kB", "updates", liveKit(strings.Repeat("x", 10_000), (*Client).SetNumber)},
		{"LiveKit mutes", "messages", liveKit("", func(c *Client, n int) error { return c.Mute(n%2 == 0) })},
		{"LiveKit permissions", "subscriptions", liveKit("", func(c *Client, n int) error { return c.AllowOnly(strconv.Itoa(n)) })},
		{"LiveKit subscriptions", "messages", liveKit("", func(c *Client, n int) error { return c.Subscribe("TR_none", n%2 == 0) })},
		{"LiveKit offers", "negotiations", liveKit("", func(c *Client, _ int) error { return c.Offer() })},
		{"LiveKit tracks", "publications", liveKit("", func(c *Client, _ int) error { return c.AddTrack("again") })},
		{"LiveKit reliable packets", "deliveries", liveKit("", func(c *Client, n int) error { return sendNumber(c.life, c.Reliable, n, 0) })},
		{"LiveKit files", "deliveries", liveKit("", func(c *Client, n int) error { return sendNumber(c.life, c.Reliable, n, 15_000) })},
		{"LiveKit lossy packets", "deliveries", liveKit("", func(c *Client, n int) error { return sendNumber(c.life, c.Lossy, n, 0) })},
		{"LiveKit joins", "joins", (*Flooding).liveKitJoins},
		{"Fishjam metadata", "updates", fishjam(`{"type":"updateEndpointMetadata","data":{"metadata":{"name":"NUMBER"}}}`)},
		{"Fishjam messages", "messages", fishjam(`{"type":"sendMessage","data":{"message":NUMBER}}`)},
		{"Fishjam connects", "joins", fishjam(`{"type":"disconnect"}`, connectEvent)},
		{"websocket pings", "messages", (*Flooding).pings},
		{"WHIP offers", "joins", (*Flooding).whipOffers},
		{"agent tracks", "publications", (*Flooding).agentTracks},
	}
}

// Open connects the client to a room that exists. Close must follow a success.
func (f Flood) Open(ctx context.Context, s Server, room string) (flooding *Flooding, err error) {
	flooding = &Flooding{server: s, room: room}
	flooding.life, flooding.end = context.WithCancel(ctx)
	if flooding.repeat, err = f.open(flooding); err != nil {
		flooding.Close()
		return nil, err
	}
	return flooding, nil
}

// Run repeats the message with rising numbers from 1, so many times in each 10 ms unless the server
// slows it. It returns the last number when done reports true, or with the first error.
func (f *Flooding) Run(times int, done func() bool) (last int, err error) {
	for err == nil && !done() {
		last++
		if err = f.repeat(last); last%times == 0 {
			time.Sleep(10 * time.Millisecond)
		}
	}
	return last, err
}

// Close disconnects the client, which also ends Run.
func (f *Flooding) Close() {
	if f.end(); f.Client != nil {
		f.Client.Leave()
	}
	f.tasks.Wait()
}

func liveKit(metadata string, repeat func(*Client, int) error) func(*Flooding) (func(int) error, error) {
	return func(f *Flooding) (_ func(int) error, err error) {
		f.Client, err = f.server.Join(f.life, Participant{Room: f.room, Name: Flooder, Metadata: metadata, Publishes: true})
		if err == nil {
			err = f.Client.Await(f.life, func(v *View) bool { return v.Microphone(Flooder) != nil })
		}
		return func(n int) error { return repeat(f.Client, n) }, err
	}
}

// sendNumber costs the budget of 100 receivers, also in a room that has only the first of them.
func sendNumber(ctx context.Context, channel *webrtc.DataChannel, n, size int) error {
	for channel.BufferedAmount() > 64<<10 && run.Sleep(ctx, 10*time.Millisecond) {
	}
	to := make([]string, 100)
	for i := range to {
		to[i] = fmt.Sprint("p", i)
	}
	return Send(channel, fmt.Appendf(nil, "%*d", size, n), to...)
}

func (f *Flooding) liveKitJoins() (func(int) error, error) {
	return func(int) error {
		ws, err := f.server.dialLiveKit(f.life, Participant{Room: f.room, Name: Flooder})
		if err == nil {
			_, _, err = ws.Read(f.life)
			_ = ws.CloseNow() // the next join replaces the session
		}
		return err
	}, nil
}

// addPeer returns a token.
func (f *Flooding) addPeer(kind string) (string, error) {
	text, err := f.server.Post(f.life, "/room/"+f.room+"/peer", testkit.Token, "application/json",
		fmt.Sprintf(`{"type":%q,"options":{"identity":%q}}`, kind, Flooder))
	var response struct{ Data struct{ Token string } }
	err = cmp.Or(err, json.Unmarshal(text, &response))
	return response.Data.Token, err
}

// authenticate opens the websocket of a new peer, and discards what arrives after the first response.
func (f *Flooding) authenticate(kind, path string, request func(token string) []byte) (*websocket.Conn, error) {
	token, err := f.addPeer(kind)
	if err != nil {
		return nil, err
	}
	ws, err := f.server.dial(f.life, path)
	if err != nil {
		return nil, err
	}
	if err = ws.Write(f.life, websocket.MessageBinary, request(token)); err == nil {
		_, _, err = ws.Read(f.life)
	}
	f.tasks.Go(func() {
		for failed := error(nil); failed == nil; {
			_, _, failed = ws.Read(f.life)
		}
		_ = ws.CloseNow()
	})
	return ws, err
}

func (f *Flooding) dialFishjam() (*websocket.Conn, error) {
	return f.authenticate("webrtc", "/socket/peer/websocket", func(token string) []byte {
		return encode(&pb.PeerMessage{Content: &pb.PeerMessage_AuthRequest_{AuthRequest: &pb.PeerMessage_AuthRequest{Token: token}}})
	})
}

const connectEvent = `{"type":"connect","data":{"fjordExtensions":true}}`

// fishjam replaces NUMBER in its media events.
func fishjam(events ...string) func(*Flooding) (func(int) error, error) {
	return func(f *Flooding) (func(int) error, error) {
		ws, err := f.dialFishjam()
		if err != nil {
			return nil, err
		}
		say := func(event string) error {
			message := &pb.PeerMessage{Content: &pb.PeerMessage_MediaEvent_{MediaEvent: &pb.PeerMessage_MediaEvent{Data: event}}}
			return ws.Write(f.life, websocket.MessageBinary, encode(message))
		}
		return func(n int) error {
			return say(strings.ReplaceAll(events[(n-1)%len(events)], "NUMBER", strconv.Itoa(n)))
		}, say(connectEvent)
	}
}

func (f *Flooding) pings() (func(int) error, error) {
	ws, err := f.dialFishjam()
	return func(int) error { return ws.Ping(f.life) }, err
}

func (f *Flooding) whipOffers() (func(int) error, error) {
	pc, err := f.server.newConnection()
	if err != nil {
		return nil, err
	}
	defer pc.Close()
	if _, err = pc.AddTransceiverFromKind(webrtc.RTPCodecTypeAudio, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionSendonly}); err != nil {
		return nil, err
	}
	offer, err := pc.CreateOffer(nil)
	token, refused := f.addPeer("webrtc")
	return func(int) error {
		_, err := f.server.Post(f.life, "/whip/"+f.room, token, "application/sdp", offer.SDP)
		return err
	}, cmp.Or(err, refused)
}

func (f *Flooding) agentTracks() (func(int) error, error) {
	ws, err := f.authenticate("agent", "/socket/agent/websocket", func(token string) []byte {
		return encode(&pb.AgentRequest{Content: &pb.AgentRequest_AuthRequest_{AuthRequest: &pb.AgentRequest_AuthRequest{Token: token}}})
	})
	requests := [][]byte{
		encode(&pb.AgentRequest{Content: &pb.AgentRequest_RemoveTrack_{RemoveTrack: &pb.AgentRequest_RemoveTrack{TrackId: "voice"}}}),
		encode(&pb.AgentRequest{Content: &pb.AgentRequest_AddTrack_{AddTrack: &pb.AgentRequest_AddTrack{
			Track:       &pb.ServerMessage_Track{Id: "voice", Type: pb.ServerMessage_TRACK_TYPE_AUDIO},
			CodecParams: &pb.AgentRequest_CodecParameters{Encoding: pb.AgentRequest_ENCODING_PCM16, SampleRate: 16000, Channels: 1},
		}}}),
	}
	return func(n int) error { return ws.Write(f.life, websocket.MessageBinary, requests[n%2]) }, err
}
