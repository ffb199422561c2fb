package connection

import (
	"errors"
	"strings"

	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
	"github.com/fjord-media/fjord/sfu/transport"
)

// ErrInvalidOffer marks an offer that is not usable SDP.
var ErrInvalidOffer = errors.New("invalid offer")

// invalidOffer keeps the text of its cause, which users see as the reason of a crash.
type invalidOffer struct{ error }

func (e invalidOffer) Unwrap() []error { return []error{ErrInvalidOffer, e.error} }

// Offer is a description of the client.
type Offer struct {
	SDP string
	// Tracks are those that the client publishes, by mid. Other sending m-lines become inactive.
	Tracks map[string]OfferedTrack
}

// OfferedTrack is what the client says about one of its tracks.
type OfferedTrack struct {
	// Open accepts the m-line with all its codecs, but publishes nothing before Rematch. Its first
	// packet causes forward.CodecSeen.
	Open bool
	// Codec is a name or a payload type. It is preferred, if the room takes it.
	Codec string
	// Parameters are added to those of the codec, such as ";usedtx=1".
	Parameters string
	// NoRED leaves RED out of the answer.
	NoRED bool
	// Variants names the variant of each rid, or "" to ignore it; nil: see Profile.ForeignRIDs.
	Variants map[string]string
	// Backup names a second codec in which the client can send the track. It counts only in the first offer of a track.
	Backup string
	// BackupOf is the id of the track whose backup this m-line carries. Of the other fields, only Variants counts.
	BackupOf string

	ID       string
	Metadata any // for Owner.TakeMetadata
	Source   string
	Muted    bool
	Bitrates map[string]int // by variant

	// Encrypted and Audience count only in the first offer of a track. See Publisher.SetAudience.
	Encrypted bool
	Audience  *forward.Audience
}

// Negotiation is an offer with a reply for each m-line. Nothing of it is in force before Answer or Hold.
type Negotiation struct {
	// Tracks has the id of each accepted track in both directions, by mid.
	Tracks map[string]string
	// Accepted counts the client's tracks, and New those that no earlier offer had.
	Accepted, New int
	// Restarts says that the client has changed its ICE credentials.
	Restarts bool

	offer   jsep.Offer
	replies []jsep.Reply
	sent    *sentTracks
}

// Answer is a description of the server.
type Answer struct {
	SDP       string
	Candidate string
	// Sent has the msid's track id of each m-line on which the server sends, by mid.
	Sent map[string]string
}

func isMedia(l jsep.Line) bool {
	return l.Kind == string(forward.Audio) || l.Kind == string(forward.Video)
}

func remoteOf(o jsep.Offer) transport.Remote {
	return transport.Remote{Fragment: o.Fragment, Password: o.Password, Fingerprint: o.Fingerprint, Passive: o.Passive}
}

// Negotiate decides about every m-line of an offer. Open comes first.
func (c *Connection) Negotiate(offer Offer, subscriptions subscription.Policy) (*Negotiation, error) {
	o, err := jsep.ParseOffer(offer.SDP)
	if err != nil {
		return nil, invalidOffer{err}
	}
	c.config.Excluded.apply(o, c.config.VideoCodec)
	o.AcceptPlayoutDelay = c.node.delaysPlayout()
	c.chooseRole(offer.SDP)
	c.handler.describeData(offer.SDP)
	o.Passive = o.Passive || c.dtlsClient
	c.takesNewKeys = isLibWebRTC(offer.SDP)
	if isFFmpeg(offer.SDP) {
		c.transport.QuietAfterHandshake()
	}
	received, tracks := map[string]jsep.Reply{}, map[string]string{}
	if c.offerer == nil {
		received, tracks, err = subscriptions.Reply(c.config.Receiving(o), offer.SDP)
	}
	if err != nil {
		return nil, err
	}
	n := &Negotiation{Tracks: tracks, Restarts: remoteOf(o) != c.remote, offer: o, sent: c.publisher.beginOffer(o, offer.Tracks)}
	for _, line := range o.Lines {
		reply := jsep.Reply{Direction: jsep.Inactive}
		switch r, ok := received[line.Mid]; {
		case line.Rejected || !isMedia(line):
		case line.Direction == jsep.RecvOnly && ok:
			reply = r
		case line.Direction == jsep.SendOnly:
			reply = n.sent.reply(line)
			if reply.Direction == jsep.RecvOnly {
				n.Tracks[line.Mid] = offer.Tracks[line.Mid].ID
			}
		}
		if c.config.ForgetsCodecs && c.config.VideoCodec == "" {
			reply = withOtherCodecs(reply, line)
		}
		if r := received[line.Mid]; line.Duplex && r.Direction == jsep.SendOnly {
			reply = duplex(r, reply)
		}
		n.replies = append(n.replies, reply)
	}
	n.Accepted, n.New = len(n.sent.kept), len(n.sent.fresh)
	return n, nil
}

// Answer puts a negotiation in force. The caller sends the result, and then calls Publish.
func (c *Connection) Answer(n *Negotiation) (Answer, error) {
	local, err := c.localFor(remoteOf(n.offer))
	if err != nil {
		return Answer{}, err
	}
	c.link.Receive(n.sent.inputs)
	if c.version == 0 {
		c.watchFirst()
	}
	return c.describe(n, local), nil
}

// Publish announces the tracks of a negotiation to the room, and withdraws those that it lacks.
func (c *Connection) Publish(n *Negotiation) {
	if c.open = nil; n.sent.open {
		c.open = &n.offer
	}
	c.publisher.publish(n.sent)
}

// Rematch publishes the tracks of open m-lines without another negotiation. match is called with the
// newest offer if that has such m-lines, and returns all its tracks.
func (c *Connection) Rematch(match func(jsep.Offer) map[string]OfferedTrack) {
	if c.open == nil {
		return
	}
	n := &Negotiation{offer: *c.open, sent: c.publisher.beginOffer(*c.open, match(*c.open))}
	for _, line := range n.offer.Lines {
		if !line.Rejected && isMedia(line) && line.Direction == jsep.SendOnly {
			n.sent.reply(line)
		}
	}
	c.Hold(n)
}

func (c *Connection) describe(n *Negotiation, local transport.Local) Answer {
	c.version++
	description := c.describeLocal(local)
	description.Session, description.Version, description.Compact = c.number, c.version, c.config.CompactAnswers
	description.Data = c.config.Data != nil
	return Answer{SDP: jsep.Answer(n.offer, description, n.replies), Candidate: local.Candidate, Sent: sentNames(n.offer, n.replies)}
}

func sentNames(o jsep.Offer, replies []jsep.Reply) map[string]string {
	names := map[string]string{}
	for i, r := range replies {
		if r.Direction == jsep.SendOnly {
			names[o.Lines[i].Mid] = r.Track
		}
	}
	return names
}

func (c *Connection) describeLocal(l transport.Local) jsep.Local {
	candidates := c.offeredCandidates(strings.TrimSpace(l.Candidate + "\n" + l.Alternatives))
	return jsep.Local{Fragment: l.Fragment, Password: l.Password, Fingerprint: l.Fingerprint, Candidate: candidates}
}

// localFor gives an answer its ICE credentials.
func (c *Connection) localFor(remote transport.Remote) (transport.Local, error) {
	if c.config.KeepsCredentials && c.version > 0 && remote == c.remote {
		return c.local, nil
	}
	local, err := c.transport.Answer(remote)
	if err != nil {
		return local, err
	}
	if c.hasStandbys {
		local = local.WithPriority(standbyPriority + c.version)
	}
	c.remote, c.local = remote, local
	return local, nil
}

// RestartICE answers an offer of which only the ICE credentials count. The m-lines stay as they are.
func (c *Connection) RestartICE(sdp string) (answer string, err error) {
	o, err := jsep.ParseOffer(sdp)
	if err != nil {
		return "", invalidOffer{err}
	}
	local, err := c.transport.Answer(remoteOf(o))
	if err != nil {
		return "", err
	}
	return jsep.Answer(o, c.describeLocal(local), nil), nil
}

// isLibWebRTC reports whether an offer is of Chromium, Safari or a mobile SDK. Firefox and Pion stay
// silent after an answer with another fingerprint.
func isLibWebRTC(sdp string) bool {
	_, origin, _ := strings.Cut(sdp, "\no=")
	origin, _, _ = strings.Cut(origin, "\r")
	return strings.HasPrefix(origin, "- ") && strings.HasSuffix(origin, " IN IP4 127.0.0.1")
}

// isFFmpeg recognizes an offer of ffmpeg's WHIP muxer. After a DTLS record that follows its handshake,
// that muxer (9.0) waits for a datagram before each packet: it crawls, or hangs once its session is gone.
func isFFmpeg(offer string) bool { return strings.Contains(offer, "\no=FFmpeg ") }
