package room

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/component/agent"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// This file checks the values that another node has sent. Rooms rely on the adapters for these
// rules, and a call over Erlang distribution need not come from an adapter.

// CheckReceivedPeer applies the rules of the Read functions, except that of the region.
func CheckReceivedPeer(c PeerConfig) error {
	switch {
	case c.Step != "" && c.Step != admit.Announce && c.Step != admit.Connect && c.Step != admit.Find:
		return fmt.Errorf("step %.64q: %w", c.Step, ErrUnsupported)
	case c.GuestID != "" && (len(c.GuestID) > MaxID || !ID(c.GuestID).Valid()):
		return Invalid("id", "a string of at most 255 letters, digits, hyphens and underscores", c.GuestID)
	case c.Identity.Agent && !agent.ValidRate(c.SampleRate):
		return Invalid("audioSampleRate", agent.Rates, c.SampleRate)
	}
	var attributes any
	if text := []byte(c.Identity.Attributes); len(text) > 0 {
		const escaped = 6 // the most bytes that JSON takes for one
		if err := AtMost("attributes", len(text), escaped*MaxAttributes); err != nil {
			return err
		}
		if !json.Valid(text) || !utf8.Valid(text) || text[0] != '{' || jsonvalue.Decode(text, &attributes) != nil {
			return Invalid("attributes", "an object", string(text))
		}
	}
	return cmp.Or(checkIdentity(c.Identity.Subject, attributes), c.ReadHidden(c.Identity.Hidden), c.CheckLimits())
}

func checkIdentity(subject string, attributes any) error {
	var given any
	if subject != "" {
		given = subject
	}
	_, err := ReadIdentity(given, attributes)
	return err
}

func checkSetIdentity(a SetIdentity) error { return checkIdentity(a.Subject, a.Attributes) }

func checkSubscribe(a Subscribe) error {
	if count := len(a.To.Peers) + len(a.To.Tracks); count > MaxSubscriptions {
		return reason.Errorf(ErrTooLarge, "a request may name at most %d peers and tracks, got %d", MaxSubscriptions, count)
	}
	return nil
}

func checkSendMessage(a SendMessage) error {
	if err := AtMost("message", len(a.Message), MaxMessage); err != nil {
		return err
	}
	var message any
	if !json.Valid(a.Message) || !utf8.Valid(a.Message) || jsonvalue.Decode(a.Message, &message) != nil {
		return Invalid("message", "JSON in UTF-8", string(a.Message))
	}
	return CheckValues("message", message)
}

func checkHostAction(a HostAction) error {
	if !a.Command.Valid() {
		return admit.ErrNoHostTools
	}
	return nil
}

func checkRetain(a Retain) error {
	// Twice the limit allows for the clock of the sender.
	if time.Until(a.Until) >= 2*MaxInvitationSeconds*time.Second && !a.Until.Equal(admit.NoExpiry) {
		return Invalid("until", "at most 60 days ahead", a.Until.String())
	}
	return nil
}

func checkRecreate(a Recreate) error {
	// The id of an existing room and the default webhook need not be valid in a REST request.
	options := a.Config
	options.RoomID, options.WebhookURL = "", nil
	return cmp.Or(options.Validate(), a.Config.CheckLimits())
}

// CheckValues returns ErrTooLarge if decoded JSON exceeds MaxRequestValues or MaxRequestDepth.
func CheckValues(name string, value any) error {
	if values, depth := measure(value); values > MaxRequestValues || depth > MaxRequestDepth {
		return reason.Errorf(ErrTooLarge, "%s may have at most %d values, nested at most %d deep", name, MaxRequestValues, MaxRequestDepth)
	}
	return nil
}

func measure(value any) (values, depth int) {
	add := func(element any) {
		v, d := measure(element)
		values, depth = values+v, max(depth, d+1)
	}
	switch value := value.(type) {
	case []any:
		for _, e := range value {
			add(e)
		}
	case map[string]any:
		for _, e := range value {
			add(e)
		}
	}
	return values + 1, depth
}
