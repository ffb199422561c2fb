package transcript_test

import (
	"regexp"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/cli/mediaclient"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/internal/wire/whipframe"
	"github.com/fjord-media/fjord/sfu"
)

// addHTTPPeer adds the peer of a WHIP encoder, or of a WHEP player if source is not empty. The channel
// is closed when the server reports the client as lost.
func (s *scenario) addHTTPPeer(c *client, source string) <-chan struct{} {
	lost := make(chan struct{})
	s.addPeer(c, sfu.PeerOptions{Dialect: whipframe.Dialect, OneOffer: &sfu.OneOffer{
		Takes: func(owner string) bool { return owner == source },
		Lost: func() {
			s.report("Lost " + c.id)
			close(lost)
		},
	}})
	return lost
}

// post does what the HTTP handler does for a POST. Without sources, the client is a player.
func (c *client) post(sources ...*mediaclient.Source) {
	c.t.Helper()
	m := newConnection(c.t)
	c.media = m
	c.addSources(sources...)
	if len(sources) == 0 {
		c.addReceivers(webrtc.RTPCodecTypeAudio, 1)
		c.addReceivers(webrtc.RTPCodecTypeVideo, 1)
	}

	request := whipframe.Request{SDP: c.createOffer(false).SDP, Tracks: map[string]string{}, Metadata: encode(c.t, object{"name": c.id})}
	for _, s := range sources {
		request.Tracks[m.transceiverOf(s.ID).Mid()] = s.ID
	}
	m.answer = c.exchange(request)
	check(c.t, m.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: m.answer}))
	wait.For(c.t, c.id+" connects", m.connected)
}

// patch sends the last offer with new ICE credentials, as the HTTP handler does for an ICE restart.
func (c *client) patch() {
	c.t.Helper()
	sdp := regexp.MustCompile(`a=ice-ufrag:\S+`).ReplaceAllString(c.media.pc.LocalDescription().SDP, "a=ice-ufrag:restarted")
	c.exchange(whipframe.Request{SDP: sdp, Restart: true})
}

// exchange records a request and its response, and returns the answer.
func (c *client) exchange(request whipframe.Request) string {
	c.t.Helper()
	c.log.record("->", event{Type: "sdpOffer", Data: encode(c.t, object{"sdp": request.SDP, "tracks": request.Tracks, "restart": request.Restart})})
	r := c.ask(request)
	if r.Error != "" {
		c.t.Fatalf("the offer of %s is refused: %s", c.id, r.Error)
	}
	c.log.record("<-", event{Type: "sdpAnswer", Data: encode(c.t, object{"sdp": r.SDP, "tracks": r.Tracks, "successor": r.Successor})})
	return r.SDP
}

func (c *client) ask(request whipframe.Request) *whipframe.Response {
	c.t.Helper()
	check(c.t, c.peer.Receive(whipframe.Encode(request)))
	response := c.nextFrame("a response").Response
	if response == nil {
		c.t.Fatalf("%s is replaced instead of getting a response", c.id)
	}
	return response
}

func (c *client) nextFrame(what string) whipframe.Event {
	c.t.Helper()
	return decode[whipframe.Event](c.t, wait.Receive(c.t, c.id+" receives "+what, c.socket))
}

func (c *client) awaitReplacement() {
	c.t.Helper()
	if e := c.nextFrame("its replacement"); !e.Replaced {
		c.t.Fatalf("%s gets %+v instead of its replacement", c.id, e.Response)
	}
	c.log.record("<-", event{Type: "replaced"})
}

// flushHTTP has an empty offer in place of a ping. Its refusal leaves the session as it is.
func (c *client) flushHTTP() {
	c.t.Helper()
	c.ask(whipframe.Request{})
}
