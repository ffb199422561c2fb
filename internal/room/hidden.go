package room

import (
	"github.com/fjord-media/fjord/internal/rules/roomerr"
)

// ErrHiddenViewer refuses a permission to publish.
var ErrHiddenViewer = roomerr.New("hidden_viewer", 400, "", "a hidden viewer cannot publish")

// ReadHidden adds the field hidden of a request, which may be nil, to a config that has its Identity
// and Permissions. Its error is an *InputError.
func (c *PeerConfig) ReadHidden(given any) error {
	hidden, ok := ReadBoolean(given)
	switch {
	case given != nil && !ok:
		return Invalid("hidden", "true or false", given)
	case given == nil || !hidden:
		return nil
	case c.Permissions.grantsPublishing():
		return Invalid("hidden", "false for a peer that may publish", given)
	}
	c.Identity.Hidden = true
	c.Permissions.Update(Publishing(false))
	return nil
}

func (p *Permissions) grantsPublishing() bool {
	granted := func(b *bool) bool { return b != nil && *b }
	return granted(p.PublishAudio) || granted(p.PublishVideo) || granted(p.PublishScreen)
}

// Check returns the error of the action for a peer. ErrHiddenViewer.
func (a SetPermissions) Check(id Identity) error {
	if id.Hidden && a.Permissions.grantsPublishing() {
		return ErrHiddenViewer
	}
	return nil
}

// Publishing sets the permissions that a hidden viewer lacks.
func Publishing(allowed bool) Permissions {
	return Permissions{PublishAudio: new(allowed), PublishVideo: new(allowed), PublishScreen: new(allowed)}
}

// Promoted is the request for a peer that a host has promoted, so that a viewer's token does not undo that.
func (c PeerConfig) Promoted() PeerConfig {
	if c.Identity.Hidden {
		c.Identity.Hidden = false
		c.Permissions.PublishAudio, c.Permissions.PublishVideo, c.Permissions.PublishScreen = nil, nil, nil
	}
	return c
}
