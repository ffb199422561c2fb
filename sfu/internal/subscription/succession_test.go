package subscription

import (
	"testing"

	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// unreadySender lacks SRTP keys, or finds each track ended at the moment of the subscription.
type unreadySender struct {
	*client
	keyless, late bool
}

func (s *unreadySender) CanSend() bool { return !s.keyless }

func (s *unreadySender) Subscribe(sub forward.Subscription) (forward.Stream, bool) {
	stream, _ := s.client.Subscribe(sub)
	if s.late {
		stream.End()
	}
	return stream, !s.late
}

func withUnreadySender(t *testing.T) (*client, *unreadySender) {
	c := newClient(t, Choice{})
	sender, config := &unreadySender{client: c}, c.config()
	config.Sender = sender
	c.Policy = New(Choice{}, config)
	return c, sender
}

func TestNoStreamStartsWithoutKeys(t *testing.T) {
	c, sender := withUnreadySender(t)
	sender.keyless = true
	c.publish(c.track("ana", "mic", "opus"))
	if c.negotiate(); len(c.streams) > 0 {
		t.Errorf("%+v", c.streams[0])
	}
}

// Otherwise the next stream would begin at a random number, under the same SSRC and key.
func TestStreamThatNeverRanPassesItsNumbersOn(t *testing.T) {
	old, _ := newWatcher(t)
	state := old.Stop()
	c, sender := withUnreadySender(t)
	config := c.config()
	config.Sender, sender.late = sender, true
	var err error
	c.Policy, err = Restore(state, Restoration{Placeholder: c.node.Placeholder, Offered: true, Connected: true}, config)
	if err != nil {
		t.Fatal(err)
	}
	c.publish(c.track("ana", "cam", "VP8"))
	c.Apply(Absent{Endpoint: "ana"})
	c.publish(c.track("ana", "cam", "VP8"))
	if len(c.streams) != 2 {
		t.Fatalf("%d streams", len(c.streams))
	}
	c.continues(c.streams[1], c.streams[0])
}
