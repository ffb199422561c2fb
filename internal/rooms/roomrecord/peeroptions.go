package roomrecord

import "github.com/fjord-media/fjord/internal/room"

// PeerOptions are set when a peer is added, and never change.
type PeerOptions struct {
	SampleRate int      `json:",omitzero"` // of an agent
	Manual     bool     `json:",omitzero"` // it receives only its Subscriptions
	Metadata   Metadata `json:",omitzero"` // from the backend
}

// mergeOptions also restores those that a stripped tombstone lacks.
func (p *Peer) mergeOptions(o Peer) bool {
	restored := p.Options == nil && o.Options != nil
	if restored {
		p.Options = o.Options
	}
	return p.Subscriptions.merge(o.Subscriptions, true) || restored
}

func optionsOf(cfg room.PeerConfig) *PeerOptions {
	if cfg.SampleRate == 0 && cfg.Subscriptions == nil && cfg.Metadata == nil {
		return nil
	}
	o := &PeerOptions{SampleRate: cfg.SampleRate, Manual: cfg.Subscriptions != nil}
	if cfg.Metadata != nil {
		o.Metadata = MetadataOf(cfg.Metadata)
	}
	return o
}

// Config is what a media node runs the peer with.
func (p *Peer) Config() room.PeerConfig {
	id := p.identity()
	cfg := room.PeerConfig{Type: room.PeerType(id), EnableSimulcast: p.Simulcast, Permissions: p.Permissions.Value, Identity: id, Subscriptions: p.subscriptions()}
	cfg.HandLowered, cfg.Entry.Grants = p.HandLowered, p.further()
	if o := p.Options; o != nil {
		cfg.SampleRate, cfg.Metadata = o.SampleRate, o.Metadata.shown()
	}
	return cfg
}

func (p *Peer) subscriptions() *room.Subscriptions {
	if p.Options == nil || !p.Options.Manual {
		return nil
	}
	return room.SubscriptionsOf(p.Subscriptions.enabled())
}

// subscribe changes the subscriptions of a peer whose subscribeMode is manual.
func (e *Edit) subscribe(a room.Subscribe) error {
	return e.ChangePeer(a.Peer, func(p *Peer) error {
		changes, err := a.Changes(e.Snapshot(), len(p.Subscriptions.Values))
		if err != nil {
			return err
		}
		added := Settings{Values: map[string]Switch{}}
		for _, c := range changes {
			added.Values[c.Key] = turn(e, c.Set)
		}
		p.Subscriptions.merge(added, true)
		return nil
	})
}

// givenMetadata are those from the backend.
func (p *Peer) givenMetadata() Metadata {
	if p.Options == nil {
		return Metadata{}
	}
	return p.Options.Metadata
}
