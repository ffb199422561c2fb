package roomrecord

import "github.com/fjord-media/fjord/internal/room"

// Put gives a Caller.Part a peer, or its changed rules, that the record of the whole room has admitted.
// The peer begins without metadata, so that those of each connection are reported.
func (e *Edit) Put(id string, cfg room.PeerConfig, muted []string) {
	p := Peer{ID: id, Life: e.Life.At, Added: e.Stamp(), Simulcast: cfg.EnableSimulcast, Options: optionsOf(cfg), HandLowered: cfg.HandLowered}
	p.Identity, p.Permissions = write(e, cfg.Identity), write(e, cfg.Permissions)
	p.Grants, p.Mutes = grantsOf(p.Permissions), e.enable(muted)
	p.Grants.Floor, p.Mutes.Floor = p.Added, p.Added
	if cfg.Subscriptions != nil {
		p.Subscriptions = e.enable(room.KeysOf(*cfg.Subscriptions))
		p.Subscriptions.Floor = p.Added
	}
	e.setFurther(&p, cfg.Entry.Grants)
	known, before := e.peers[id] != nil, len(e.Effects.Notifications)
	if e.commit(e.Header, p); known { // the whole room has reported the change
		e.Effects.Notifications = e.Effects.Notifications[:before]
	}
}
