package room

import (
	"maps"
	"reflect"
	"time"

	"github.com/fjord-media/fjord/internal/rules/admit"
)

// TokenTimes orders the join tokens of a peer and the requests of the backend, so that an old token
// undoes nothing. All are milliseconds, and only grow.
type TokenTimes struct {
	Issued int64 `json:",omitzero"` // of the newest token that was used
	Ahead  int64 `json:",omitzero"` // how far the clock of the backend is known to be ahead
	// Changed is the time up to which tokens are outdated by a later restriction.
	Changed int64 `json:",omitzero"`
	// Undated is the greatest admit.Entry.Undated, and so in seconds.
	Undated int64 `json:",omitzero"`
	// Set says when each permission and the attributes were last set, and has the identity's
	// grant.Decisions. It is never changed in place.
	Set map[string]int64 `json:",omitzero"`
}

const fieldAttributes = "attributes"

// Merge takes the greater of each time, and reports whether any has changed.
func (t *TokenTimes) Merge(o TokenTimes) bool {
	changed := o.Issued > t.Issued || o.Ahead > t.Ahead || o.Changed > t.Changed || o.Undated > t.Undated
	t.Undated = max(t.Undated, o.Undated)
	t.Issued, t.Ahead, t.Changed = max(t.Issued, o.Issued), max(t.Ahead, o.Ahead), max(t.Changed, o.Changed)
	for field, at := range o.Set {
		changed = t.set(field, at) || changed
	}
	return changed
}

// set reports whether a time is the latest of a field.
func (t *TokenTimes) set(field string, at int64) bool {
	if at <= t.Set[field] {
		return false
	}
	next := map[string]int64{}
	maps.Copy(next, t.Set)
	next[field], t.Set = at, next
	return true
}

// AttributesSet is the time of the last request or token that has set attributes.
func (t TokenTimes) AttributesSet() int64 { return t.Set[fieldAttributes] }

// Request notes a request of the backend that sets some permissions, and perhaps attributes.
func (t *TokenTimes) Request(now time.Time, permissions Permissions, attributes bool) {
	at := t.Removed(now)
	for name, field := range permissions.ByName() {
		if *field != nil {
			t.set(name, at)
		}
	}
	if attributes {
		t.set(fieldAttributes, at)
	}
}

// Restrict outdates the present tokens if a request of the backend takes something from a peer.
// The request sets some permissions, and leaves the peer with an identity.
func (t *TokenTimes) Restrict(now time.Time, before Peer, permissions Permissions, identity Identity) {
	if restricts(before, permissions, identity) {
		t.Changed = t.Removed(now)
	}
}

// restricts reports whether a peer loses a permission or the value of an attribute.
func restricts(before Peer, permissions Permissions, identity Identity) bool {
	if RestrictsAttributes(before.Identity, identity) {
		return true
	}
	after := before.Permissions
	after.Update(permissions)
	was, is := before.Permissions.Effective(), after.Effective()
	return was.PublishAudio && !is.PublishAudio || was.PublishVideo && !is.PublishVideo || was.PublishScreen && !is.PublishScreen ||
		was.Subscribe && !is.Subscribe || was.SendMessages && !is.SendMessages
}

// RestrictsAttributes reports whether an attribute is changed or deleted.
func RestrictsAttributes(before, after Identity) bool {
	if before.Attributes == after.Attributes {
		return false
	}
	attributes := after.Attributes.Map()
	for name, value := range before.Attributes.Map() {
		if !reflect.DeepEqual(value, attributes[name]) {
			return true
		}
	}
	return false
}

// noteClock learns the backend's clock from a token. The time of an overriding token is the end of its
// second, and is not verified, so one far in the future must not delay the validity of later tokens.
func (t *TokenTimes) noteClock(c PeerConfig, now time.Time) {
	ahead := c.Issued - now.UnixMilli()
	if c.Entry.Overrides {
		if ahead -= admit.EndOfSecond(0); ahead > admit.MaxAhead {
			return
		}
	}
	t.Issued, t.Ahead = max(t.Issued, c.Issued), max(t.Ahead, ahead)
}

// Add notes an AddPeer, and returns it without the attributes and permissions that something newer
// has set. Of two tokens of one second, the restrictions of both apply. current is zero for a new peer.
func (t *TokenTimes) Add(c PeerConfig, current Peer, now time.Time) PeerConfig {
	if c.Issued == 0 {
		t.Request(now, c.Permissions, c.Identity.Attributes != "")
		t.Restrict(now, current, c.Permissions, c.Update(current.Identity))
		return c
	}
	t.Undated = max(t.Undated, c.Entry.Undated)
	if t.noteClock(c, now); t.overriddenBy(c) {
		return c
	}
	if c.Identity.Attributes != "" && !t.set(fieldAttributes, c.Issued) && !c.Entry.Overrides {
		c.Identity.Attributes = ""
	}
	for name, field := range c.Permissions.ByName() {
		if *field != nil && !t.set(name, c.Issued) && (**field || c.Issued < t.Set[name]) {
			*field = nil
		}
	}
	if current.ID != "" && restricts(current, c.Permissions, c.Update(current.Identity)) {
		t.Changed = max(t.Changed, c.Issued-1)
	}
	return c
}

func (t TokenTimes) overriddenBy(c PeerConfig) bool { return c.Entry.Overrides && c.Issued > t.Changed }

// Supersedes reports whether AddPeer removes the peer that has an identity, in order to add a new one.
func (c PeerConfig) Supersedes(existing Identity, t TokenTimes) bool {
	return t.overriddenBy(c) && c.Step == admit.Connect && !existing.Agent && c.Identity.Hidden != existing.Hidden
}

// Removed is the time up to which tokens are refused after the backend has removed the peer: now by
// the clock of the backend. When the peer ends otherwise that time is Changed, because an older
// token would restore what was changed.
// If this node's clock was behind and is then corrected, the user may need a new token.
func (t TokenTimes) Removed(now time.Time) int64 {
	return max(now.UnixMilli()+t.Ahead, t.Issued, t.Changed)
}

// IssuedUntil reports whether the peer is added by a join token that is not newer than a time.
func (c PeerConfig) IssuedUntil(at int64) bool { return c.Issued != 0 && c.Issued <= at }

// AwaitsJoin reports whether AddPeer leaves a peer unchanged because another client is connected to
// it. The caller repeats the request without a Step once its own join has succeeded.
func (c PeerConfig) AwaitsJoin(p Peer) bool {
	after := p.Permissions
	after.Update(c.Permissions)
	return c.Step == admit.Connect && !c.Entry.Overrides && p.Status == Connected && (!reflect.DeepEqual(after, p.Permissions) || c.Update(p.Identity) != p.Identity)
}

// Conflicts reports whether an existing peer was added with options that AddPeer cannot change.
func (c PeerConfig) Conflicts(existing PeerConfig) bool {
	if c.Entry.Overrides && c.Step == admit.Find {
		c.Identity.Hidden = existing.Identity.Hidden
	}
	return c.Identity.Agent != existing.Identity.Agent || c.Identity.Hidden != existing.Identity.Hidden ||
		c.Issued == 0 && (c.SampleRate != existing.SampleRate || (c.Subscriptions == nil) != (existing.Subscriptions == nil))
}
