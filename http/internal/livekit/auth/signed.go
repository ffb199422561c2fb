package auth

import "github.com/fjord-media/fjord/internal/rules/roomattr"

// Signed keeps the attributes that the backend has set through the tokens that continue its own. Those have the
// participant's current attributes, which a client may have chosen, and a ledger must not trust.
type Signed struct {
	// Changed has the backend's value of each attribute that differs now; an empty one if it had none.
	Changed map[string]string `json:"changed,omitempty"`
	// GivenName is that of livekit.Profile.
	GivenName *string `json:"givenName,omitempty"`

	original map[string]string
}

// SignedAttributes returns the attributes that the backend has set. Tokens that are made from c afterwards keep them.
func (c *Claims) SignedAttributes() map[string]string {
	c.Refresh.original = roomattr.Apply(c.Attributes, c.Refresh.Changed)
	return c.Refresh.original
}

// SetSignedAttributes follows the backend's later changes.
func (c *Claims) SetSignedAttributes(attributes map[string]string) { c.Refresh.original = attributes }

// noteChanges precedes the signing.
func (c *Claims) noteChanges() {
	if c.Refresh.Peer != "" {
		c.Refresh.Changed = roomattr.Changes(c.Attributes, c.Refresh.original)
	}
}
