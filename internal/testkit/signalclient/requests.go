package signalclient

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/coder/websocket"
	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func (c *Client) say(r *lkpb.SignalRequest) error {
	return c.ws.Write(c.life, websocket.MessageBinary, encode(r))
}

// Ping asks for a pong.
func (c *Client) Ping() error {
	return c.say(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_Ping{Ping: 1}})
}

// Offer sends the client's latest offer, also again.
func (c *Client) Offer() error {
	offer := &lkpb.SessionDescription{Type: "offer", Sdp: c.pc.LocalDescription().SDP}
	return c.say(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_Offer{Offer: offer}})
}

// AddTrack announces a microphone.
func (c *Client) AddTrack(cid string) error {
	request := &lkpb.AddTrackRequest{Cid: cid, Name: cid, Source: lkpb.TrackSource_MICROPHONE, DisableRed: true}
	return c.say(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_AddTrack{AddTrack: request}})
}

// SetNumber sets an attribute, which Number reads.
func (c *Client) SetNumber(n int) error {
	request := &lkpb.UpdateParticipantMetadata{RequestId: uint32(n), Attributes: map[string]string{"n": strconv.Itoa(n)}}
	return c.say(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_UpdateMetadata{UpdateMetadata: request}})
}

// SetAttribute sets any attribute.
func (c *Client) SetAttribute(name, value string) error {
	request := &lkpb.UpdateParticipantMetadata{Attributes: map[string]string{name: value}}
	return c.say(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_UpdateMetadata{UpdateMetadata: request}})
}

// Number is a participant's last SetNumber, or 0.
func (v *View) Number(identity string) int {
	n, _ := strconv.Atoi(v.Participants[identity].GetAttributes()["n"])
	return n
}

// Mute mutes or unmutes the microphone.
func (c *Client) Mute(muted bool) error {
	request := &lkpb.MuteTrackRequest{Sid: Read(c, func(v *View) string { return v.Track }), Muted: muted}
	return c.say(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_Mute{Mute: request}})
}

// Microphone is nil for a participant without a track.
func (v *View) Microphone(identity string) *lkpb.TrackInfo {
	return cmp.Or(v.Participants[identity].GetTracks()...)
}

// Subscribe changes the subscription to a track.
func (c *Client) Subscribe(track string, on bool) error {
	request := &lkpb.UpdateSubscription{TrackSids: []string{track}, Subscribe: on}
	return c.say(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_Subscription{Subscription: request}})
}

// AllowOnly lets one participant subscribe to the client's tracks.
func (c *Client) AllowOnly(identity string) error {
	request := &lkpb.SubscriptionPermission{TrackPermissions: []*lkpb.TrackPermission{{ParticipantIdentity: identity, AllTracks: true}}}
	return c.say(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_SubscriptionPermission{SubscriptionPermission: request}})
}

// Send sends a data packet to some identities, or else to all others.
func Send(channel *webrtc.DataChannel, payload []byte, to ...string) error {
	return SendTopic(channel, "", payload, to...)
}

// SendTopic is Send with a topic.
func SendTopic(channel *webrtc.DataChannel, topic string, payload []byte, to ...string) error {
	user := &lkpb.UserPacket{Payload: payload}
	if topic != "" {
		user.Topic = &topic
	}
	packet := &lkpb.DataPacket{DestinationIdentities: to, Value: &lkpb.DataPacket_User{User: user}}
	if !channel.Ordered() {
		packet.Kind = lkpb.DataPacket_LOSSY
	}
	return channel.Send(encode(packet))
}

// Post returns the body of a successful response.
func (s Server) Post(ctx context.Context, path, token, contentType, body string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+s.Address+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+token)
	request.Header.Set("Content-Type", contentType)
	response, err := s.HTTP.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= http.StatusBadRequest {
		err = fmt.Errorf("POST %s: %d %s", path, response.StatusCode, text)
	}
	return text, err
}

// GetParticipant is the request of a backend. It returns JSON.
func (s Server) GetParticipant(ctx context.Context, p Participant) ([]byte, error) {
	return s.Post(ctx, "/twirp/livekit.RoomService/GetParticipant", s.Token(Participant{Room: p.Room, Name: "backend"}),
		"application/json", fmt.Sprintf(`{"room":%q,"identity":%q}`, p.Room, p.Name))
}
