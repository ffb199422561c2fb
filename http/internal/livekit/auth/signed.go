package auth

import "github.com/fjord-media/fjord/internal/rules/roomattr"

// Signed keeps the attributes of the backend's token through the tokens that continue it. Those have the
// participant's current attributes, which a client may have chosen, and a ledger must not trust.
type Signed struct {
	// Changed has the backend's value of each attribute that differs now; an empty one if it had none.
	Changed map[string]string `json:"changed,omitempty"`

	original map[string]string
}

// SignedAttributes returns the attributes of the backend's token. Tokens that are made from c afterwards keep them.
func (c *Claims) SignedAttributes() map[string]string {
	c.Refresh.original = roomattr.Apply(c.Attributes, c.Refresh.Changed)
	return c.Refresh.original
}

// noteChanges precedes the signing.
func (c *Claims) noteChanges() {
	if c.Refresh.Peer == "" {
		return
	}

	changed, original := map[string]string{}, c.Refresh.original
	for _, attributes := range []map[string]string{original, c.Attributes} {
		for name := range attributes {
			if c.Attributes[name] != original[name] {
				changed[name] = original[name]
			}
		}
	}
	c.Refresh.Changed = changed
}
