package room

import (
	"cmp"

	"github.com/fjord-media/fjord/sfu"
)

// Permissions are what a peer was allowed or forbidden; nil means not set.
type Permissions struct {
	PublishAudio  *bool
	PublishVideo  *bool
	PublishScreen *bool // not set: as PublishVideo, since a camera could pass for a screen
	Subscribe     *bool
	SendMessages  *bool
}

// EffectivePermissions are Permissions with the defaults filled in.
type EffectivePermissions = sfu.Permissions

// ByName has the fields under the names of REST.
func (p *Permissions) ByName() map[string]**bool {
	return map[string]**bool{
		"publishAudio": &p.PublishAudio, "publishVideo": &p.PublishVideo, "publishScreen": &p.PublishScreen,
		"subscribe": &p.Subscribe, "sendMessages": &p.SendMessages,
	}
}

// IsSet reports whether any of them is set.
func (p *Permissions) IsSet() bool { return *p != Permissions{} }

// Update takes over what is set in change.
func (p *Permissions) Update(change Permissions) {
	changed := change.ByName()
	for name, field := range p.ByName() {
		*field = cmp.Or(*changed[name], *field)
	}
}

// Effective is what the peer may do.
func (p *Permissions) Effective() EffectivePermissions {
	d := sfu.DefaultPermissions()
	return EffectivePermissions{
		PublishAudio:  *cmp.Or(p.PublishAudio, &d.PublishAudio),
		PublishVideo:  *cmp.Or(p.PublishVideo, &d.PublishVideo),
		PublishScreen: *cmp.Or(p.PublishScreen, p.PublishVideo, &d.PublishScreen),
		Subscribe:     *cmp.Or(p.Subscribe, &d.Subscribe),
		SendMessages:  *cmp.Or(p.SendMessages, &d.SendMessages),
	}
}
