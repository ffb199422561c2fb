package fishjam

import (
	"cmp"

	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
	"github.com/fjord-media/fjord/sfu/signal"
)

// call is the signaling of one session.
type call struct {
	socket   *socket
	session  dialect.Session
	features features
	rounds   *rounds
}

func (c *call) Negotiating() bool    { return c.rounds.busy() }
func (c *call) Mover() dialect.Mover { return mover{c.rounds} }

// tell sends an event that changes what the client knows.
func (c *call) tell(m signal.Message) {
	c.session.Changing()
	c.socket.tell(m)
}

// tellExtension is tell for an event that the published SDKs do not have.
func (c *call) tellExtension(m signal.Message) {
	if c.features.Extended {
		c.tell(m)
	}
}

// handle takes a media event other than connect, disconnect and ping.
func (c *call) handle(e signal.Event) {
	c.session.Changing()
	publisher := c.session.Connection().Publisher()
	switch e := e.(type) {
	case signal.RenegotiateTracks:
		c.rounds.requested()
	case signal.SDPOffer:
		if err := c.rounds.offered(e); err != nil {
			c.session.Fail(err)
		}
	case signal.AnswerApplied:
		c.rounds.applied()
	case signal.NegotiationFailed:
		c.socket.peer.CountFailure(e.Cause, cmp.Or(e.Detail, "none"))
	case signal.UpdateEndpointMetadata:
		if err := c.session.SetMetadata(c.socket.ownMetadata(e.Metadata)); err != nil {
			c.tell(signal.MetadataRefused{Message: err.Error()})
		}
	case signal.UpdateTrackMetadata:
		publisher.SetMetadata(e.TrackID, e.Metadata)
	case signal.ToggleTrackEncoding:
		publisher.ToggleLayer(e.TrackID, e.Encoding, e.Disabled)
	case signal.TrackVariantBitrates:
		publisher.Declare(e.TrackID, e.Bitrates, e.Heights.Of)
	case signal.MuteTrack:
		publisher.Mute(e.TrackID, e.Muted)
	case signal.SendMessage:
		c.session.Send(e.To, e.Message, func(sent dialect.Sent) { c.tellResult(e.Ref, sent) })
	default:
		c.handleReception(e)
	}
}

// maxShown leaves room for entries whose tracks have just ended.
const maxShown = 2 * signal.MaxPoolVideo

// handleReception takes the events about what the client receives.
func (c *call) handleReception(e signal.Event) {
	subscriptions, link := c.session.Subscriptions(), c.session.Connection().Link()
	switch e := e.(type) {
	case signal.SetTargetTrackVariant:
		if !forward.StandardRIDs([]string{e.Variant}) {
			c.socket.log.Debug("target variant ignored", "track_id", e.TrackID, "variant", e.Variant)
			return
		}
		subscriptions.Apply(subscription.SetTarget{TrackID: e.TrackID, Target: forward.Target{RID: e.Variant, Height: e.Height}})
	case signal.PauseTrack:
		subscriptions.Apply(subscription.Pause(e))
	case signal.ShowTracks:
		var show subscription.Show
		for _, t := range e.Tracks[:min(len(e.Tracks), maxShown)] {
			ref := subscription.Ref{EndpointID: t.EndpointID, TrackID: t.TrackID}
			show.Tracks = append(show.Tracks, subscription.Shown{Ref: ref, Variant: t.Variant, Height: t.Height})
		}
		subscriptions.Apply(show)
	case signal.Selection:
		if c.features.Extended {
			c.session.Select(e)
		}
	case signal.PathRestored:
		link.RequestKeyFrames()
	case signal.PlaybackStats:
		link.ReportPlayback(forward.Playback(e))
	}
}

// requestOffer sends offerData.
func (c *call) requestOffer(servers []connection.Server) {
	subscriptions := c.session.Subscriptions()
	subscriptions.Apply(subscription.Requested{})
	request := signal.OfferData{Types: signal.TrackTypes(subscriptions.Lines())}
	for _, s := range servers {
		request.Turns = append(request.Turns, signal.Turn(s))
	}
	c.tell(request)
}

// open reports whether the client can be asked for an offer.
func (c *call) open() bool {
	err := c.session.Connection().Open()
	if err != nil {
		c.socket.log.Warn("no media connection", "error", err)
	}
	return err == nil
}

func offerOf(e signal.SDPOffer) connection.Offer {
	offer := connection.Offer{SDP: e.SDP, Tracks: map[string]connection.OfferedTrack{}}
	for mid, id := range e.MidTracks {
		offer.Tracks[mid] = connection.OfferedTrack{ID: id, Metadata: e.Metadata[id], Source: e.Sources[id], Muted: e.Muted[id], Bitrates: e.Bitrates[id]}
	}
	return offer
}

func (c *call) tellAnswer(offer uint64, n *connection.Negotiation, a connection.Answer) {
	c.tell(signal.SDPAnswer{Type: "answer", MidTracks: n.Tracks, Offer: offer, SDP: a.SDP})
	c.tell(signal.ServerCandidate{Candidate: a.Candidate})
}
