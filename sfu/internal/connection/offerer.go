package connection

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
	"github.com/fjord-media/fjord/sfu/transport"
)

// Offerer is the second transport of a connection with Profile.ServerOffers. It carries all that the
// client receives. The caller keeps at most one offer outstanding.
type Offerer struct {
	connection *Connection
	transport  *transport.Session
	handler    handler
	ready      bool // DTLS is done
	state      offererState
	restarted  []jsep.Reply // of the newest offer, if that has restarted ICE
}

// offererState crosses between nodes as JSON: fields may be added, but not renamed.
type offererState struct {
	Local   transport.Local
	Remote  transport.Remote
	Version int
	Kinds   []forward.Kind // of the m-lines after that of the data channels
	// Inherited and KeysAt are set in a snapshot. This transport's keys follow those of the first.
	Inherited transport.Inherited
	KeysAt    int
}

// Offerer is nil without Profile.ServerOffers.
func (c *Connection) Offerer() *Offerer { return c.offerer }

// Local has the credentials of the newest offer, and this node's candidates.
func (o *Offerer) Local() transport.Local { return o.state.Local }

// Offer describes the slots of a policy. Connection.Open comes first.
//
// An offer that restarts ICE has no candidates, and the client keeps its path until the next offer has them.
// If they came with the new credentials, libwebrtc would discard its working path to the same address.
func (o *Offerer) Offer(subscriptions subscription.Policy, restart bool) (Answer, error) {
	if restart || o.state.Version == 0 {
		local, err := o.transport.Propose(nil)
		if err != nil {
			return Answer{}, err
		}
		o.state.Local = local
	}
	subscriptions.Apply(subscription.Requested{})
	template := o.template(subscriptions.Lines())
	byMid, _, err := subscriptions.Reply(template, "")
	if err != nil {
		return Answer{}, err
	}
	replies := make([]jsep.Reply, len(template.Lines))
	for i, line := range template.Lines {
		replies[i] = offerOf(line, byMid[line.Mid])
	}
	local := o.state.Local
	if o.restarted = nil; restart {
		local.Candidate, local.Alternatives, o.restarted = "", "", replies
	}
	return o.describe(template, replies, local), nil
}

// Redirect repeats the newest offer, which has restarted ICE, with the candidates of another node.
func (o *Offerer) Redirect(to transport.Local) Answer {
	local := o.state.Local
	local.Candidate, local.Alternatives = to.Candidate, to.Alternatives
	return o.describe(o.template(subscription.Lines{}), o.restarted, local)
}

func (o *Offerer) describe(template jsep.Offer, replies []jsep.Reply, local transport.Local) Answer {
	o.state.Version++
	description := o.connection.describeLocal(local)
	description.Session, description.Version, description.Offers, description.Data = o.connection.number+1, o.state.Version, true, true
	return Answer{SDP: jsep.Answer(template, description, replies), Sent: sentNames(template, replies)}
}

// offerOf turns the reply to an m-line of the template into its offer.
func offerOf(line jsep.Line, reply jsep.Reply) jsep.Reply {
	switch {
	case reply.Direction == jsep.SendOnly:
		// With further codecs, a client that lacks the track's does not reject the m-line for good.
		reply.Others = othersThan(line.Codecs, reply.Codec)
	case len(line.Codecs) > 0:
		// Pion stops a transceiver for good if two offers say inactive. Clients have nothing to send, and answer inactive.
		reply = jsep.Reply{Direction: jsep.RecvOnly, Codec: line.Codecs[0]}
	}
	return reply
}

func othersThan(list []jsep.Codec, c jsep.Codec) []jsep.Codec {
	return slices.DeleteFunc(slices.Clone(list), func(o jsep.Codec) bool { return o.PayloadType == c.PayloadType })
}

// Accept takes the client's answer to the newest offer.
func (o *Offerer) Accept(sdp string, subscriptions subscription.Policy) error {
	answer, err := jsep.ParseOffer(sdp)
	if err != nil {
		return fmt.Errorf("invalid answer: %w", err)
	}
	answer.AcceptPlayoutDelay = o.connection.node.delaysPlayout()
	subscriptions.Apply(subscription.Accepted{Answer: answer})
	o.state.Remote = remoteOf(answer)
	o.handler.describeData(sdp)
	return o.transport.Accept(o.state.Local, o.state.Remote)
}

// template is the offer of a client that could receive every format. The answer to it is our offer.
func (o *Offerer) template(needed subscription.Lines) jsep.Offer {
	missing := map[forward.Kind]int{forward.Audio: needed.Audio, forward.Video: needed.Video}
	for _, kind := range o.state.Kinds {
		missing[kind]--
	}
	for _, kind := range []forward.Kind{forward.Audio, forward.Video} {
		o.state.Kinds = append(o.state.Kinds, slices.Repeat([]forward.Kind{kind}, max(missing[kind], 0))...)
	}
	lines := []jsep.Line{{Mid: "0", Kind: "application", Protocol: "UDP/DTLS/SCTP", Formats: []string{"webrtc-datachannel"}}}
	codecs, extensions := offeredCodecs(), map[string]uint8{jsep.ExtTransport: 3, jsep.ExtDependency: 12, jsep.ExtPlayoutDelay: 6}
	for i, kind := range o.state.Kinds {
		lines = append(lines, jsep.Line{
			Mid: strconv.Itoa(i + 1), Kind: string(kind), Protocol: "UDP/TLS/RTP/SAVPF", Direction: jsep.RecvOnly,
			Codecs: without(codecs[kind], o.connection.config.Excluded.Receiving), Extensions: extensions, SmallRTCP: true,
		})
	}
	return jsep.Offer{Bundled: true, AllowMixed: true, Lines: lines, AcceptPlayoutDelay: o.connection.node.delaysPlayout()}
}

// offeredCodecs must keep their payload types, because a connection may move between releases.
func offeredCodecs() map[forward.Kind][]jsep.Codec {
	video := func(payloadType uint8, name, fmtp string) jsep.Codec {
		return jsep.Codec{PayloadType: payloadType, RTX: payloadType + 1, Name: name, ClockRate: 90000, FMTP: fmtp, Feedback: []string{"ccm fir", "nack", "nack pli"}}
	}
	return map[forward.Kind][]jsep.Codec{
		forward.Audio: {{PayloadType: 111, RED: 63, Name: "opus", ClockRate: 48000, Channels: "2", FMTP: "minptime=10;useinbandfec=1", Feedback: []string{"nack"}}},
		forward.Video: {
			video(96, "VP8", ""), video(98, "VP9", "profile-id=0"), video(100, "VP9", "profile-id=2"),
			video(102, "H264", "level-asymmetry-allowed=1;packetization-mode=1;profile-level-id=42e01f"), video(104, "AV1", ""), video(106, "H265", ""),
		},
	}
}

// snapshot calls done on the media goroutine. The result starts it, on any goroutine.
func (o *Offerer) snapshot(done func(Snapshot, []byte)) func(Snapshot, []byte) {
	own := o.state
	own.Version++ // for Redirect
	return func(state Snapshot, keys []byte) {
		o.transport.OnMedia(func() {
			more, inherited := o.transport.Export()
			own.Inherited, own.KeysAt, state.Offerer = inherited, len(keys), &own
			done(state, append(keys, more...))
		})
	}
}

// adopt continues the ICE restart that the other node has negotiated, and returns the other keys.
func (o *Offerer) adopt(state *offererState, keys []byte) (rest []byte, err error) {
	if state == nil || state.KeysAt < 0 || state.KeysAt > len(keys) {
		return nil, fmt.Errorf("%w: the snapshot lacks the second transport", transport.ErrRemote)
	}
	o.state = *state
	if err := o.transport.Import(keys[state.KeysAt:], state.Inherited); err != nil {
		return nil, err
	}
	if o.state.Local, err = o.transport.Propose(&state.Local); err != nil {
		return nil, err
	}
	return keys[:state.KeysAt], o.transport.Accept(o.state.Local, state.Remote)
}
