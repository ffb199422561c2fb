package fishjam

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
)

func TestNoRoundWithoutTracks(t *testing.T) {
	c := newClient(t)
	c.say("connect", fishjamSDK)
	c.Client().Subscription(subscription.NegotiationNeeded{})
	c.offer("unsolicited", 0)
	c.got("connected")
}

func TestOneRoundRunsAtATime(t *testing.T) {
	c := asked(t, fishjamSDK)
	c.Client().Subscription(subscription.NegotiationNeeded{})
	c.got()
	c.offer("mic", 0)
	c.answered("mic")
	c.Client().Subscription(subscription.NegotiationNeeded{})
	c.got()
	if !c.Client().Negotiating() {
		t.Error("the round has ended before the client has connected")
	}
}

func TestRequestIsRepeatedFourTimes(t *testing.T) {
	c := asked(t, fishjamSDK)
	for range 4 {
		c.Session.Pass(offerLimit - time.Millisecond)
		c.got()
		c.Session.Pass(time.Millisecond)
		c.got("offerData")
	}
	c.Session.Pass(time.Minute)
	c.got()
	if c.Client().Negotiating() || !slices.Equal(c.Failures, []string{dialect.CauseTimeout}) {
		t.Errorf("the round has not failed: %q", c.Failures)
	}
}

// The offer that a slow client has begun has the candidates of this node's TURN servers.
func TestMoveDoesNotTakeOverARepeatedRequest(t *testing.T) {
	const target = "192.0.2.7"
	c := asked(t, fjordClient)
	c.Client().Mover().BeginMove([]connection.Server{{Addr: target}}, func(*connection.Negotiation) { t.Error("the move has taken the offer") })
	c.Session.Pass(offerLimit)
	if request := c.got("offerData")[0]; strings.Contains(request, target) {
		t.Errorf("got %s", request)
	}
	c.offer("mic", 1)
	c.got("sdpAnswer", "candidate", "trackMuted")
	c.Session.Pass(connectLimit)
	if request := c.got("offerData")[0]; !strings.Contains(request, target) {
		t.Errorf("the next round is not that of the move: %s", request)
	}
}

func TestClientThatDoesNotConnectIsAskedAgain(t *testing.T) {
	c := asked(t, fishjamSDK)
	c.offer("mic", 0)
	c.answered("mic")
	c.Session.Pass(connectLimit - time.Millisecond)
	c.got()
	c.Session.Pass(time.Millisecond)
	c.got("offerData")
	c.offer("again", 0)
	c.answered("again")
}

// askedThrice has let two requests time out.
func askedThrice(t *testing.T, connect string) *client {
	c := asked(t, connect)
	c.Session.Pass(2 * offerLimit)
	c.got("offerData", "offerData")
	return c
}

func TestSlowClientGetsOneAnswer(t *testing.T) {
	c := askedThrice(t, fishjamSDK)
	for _, track := range []string{"first", "second"} {
		c.offer(track, 0)
		c.Session.Pass(nextOfferLimit - time.Millisecond)
		c.got()
	}
	c.offer("last", 0)
	c.answered("last")
	c.Session.Pass(connectLimit - time.Millisecond)
	c.got()
}

func TestClientThatMissedARequestGetsItsAnswer(t *testing.T) {
	c := askedThrice(t, fishjamSDK)
	c.offer("first", 0)
	c.offer("second", 0)
	c.Session.Pass(nextOfferLimit)
	c.answered("second")

	c.Session.Pass(connectLimit)
	c.got("offerData")
	c.offer("next", 0) // the missed request no longer counts
	c.answered("next")
}

func TestNumberedOfferIsAnsweredAtOnce(t *testing.T) {
	c := askedThrice(t, fjordClient)
	c.offer("mic", 1)
	c.got("sdpAnswer", "candidate", "trackMuted")
}

func TestRequestsOfAFailedRoundDoNotCount(t *testing.T) {
	c := asked(t, fishjamSDK)
	c.Session.Pass(time.Minute)
	c.frames = nil
	c.sayCustom("renegotiateTracks", "{}")
	c.got("offerData")
	c.offer("mic", 0)
	c.answered("mic")
}

func TestInvalidDeferredOfferEndsTheSession(t *testing.T) {
	c := askedThrice(t, fishjamSDK)
	c.sayCustom("sdpOffer", `{"sdpOffer":{"type":"offer","sdp":"{}"}}`)
	c.Session.Pass(nextOfferLimit)
	if !errors.Is(c.Session.Err, connection.ErrInvalidOffer) {
		t.Errorf("got %v", c.Session.Err)
	}
}

func TestInvalidOfferEndsTheSession(t *testing.T) {
	c := asked(t, fishjamSDK)
	c.sayCustom("sdpOffer", `{"sdpOffer":{"type":"offer","sdp":"{}"}}`)
	if !errors.Is(c.Session.Err, connection.ErrInvalidOffer) || !slices.Equal(c.Failures, []string{dialect.CauseInvalidOffer}) {
		t.Errorf("got %v and %q", c.Session.Err, c.Failures)
	}
}
