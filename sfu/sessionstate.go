package sfu

import (
	"fmt"

	"github.com/fjord-media/fjord/internal/rules/mutes"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/relay"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
	"github.com/fjord-media/fjord/sfu/internal/turn"
)

// snapshot calls done on any goroutine. held is the offer with which the client moves, or nil.
func (s *session) snapshot(held *connection.Negotiation, done func(state *relay.Snapshot, keys []byte)) {
	name, fields := s.peer.options.Dialect, forward.RawJSON(s.client.Mover().Snapshot())
	s.connection.Snapshot(held, func(state connection.Snapshot, keys []byte) {
		done(&relay.Snapshot{Parts: relay.SnapshotParts{Dialect: name, Snapshot: state}, Dialect: fields}, keys)
	})
}

// report describes the session, and leaves it running. present are the endpoints of the room.
func (s *session) report(saved *relay.Snapshot, present []EndpointState) *relay.Report {
	r := s.ownReport(present)
	r.Dialect = forward.RawJSON(s.client.Mover().Report())
	r.Parts.State, r.Parts.Report = s.subscriptions.Save(), s.connection.Report(saved.Parts.Snapshot)
	return r
}

// stopAndReport ends all sending to the client, in both media and signaling.
func (s *session) stopAndReport(d *departure, present []EndpointState) *relay.Report {
	r := s.ownReport(present)
	r.Parts.Messages, r.Parts.Inbox = d.messages, s.inbox.save()
	r.Parts.Packets = s.packets.Depart()
	for _, result := range s.results { // the target is a node of the room, so it gets these messages
		result.send(dialect.Sent{Order: result.order})
	}
	r.Dialect = forward.RawJSON(s.client.Mover().Stop())
	r.Parts.State = s.subscriptions.Stop()
	r.Parts.Report = s.connection.Stop(d.snapshot.Parts.Snapshot)
	s.close() // before any other event could begin a subscription
	return r
}

func (s *session) ownReport(present []EndpointState) *relay.Report {
	rules := s.peer.rules
	return &relay.Report{Parts: relay.ReportParts{
		Metadata: forward.RawJSON(s.member.metadata()), Permissions: rules.Permissions, Grants: rules.Grants, Selection: rules.selection, Others: s.roster.save(present),
		MutedSources: mutes.Named(rules.Muted),
	}}
}

// restoreSession makes the session of a snapshot. Its connection is still to be restored.
func (p *Peer) restoreSession(state *relay.Snapshot, credentials turn.Credentials) (*session, error) {
	if state.Parts.Dialect != p.options.Dialect {
		return nil, fmt.Errorf("the session has the dialect %.32q, but the peer has %.32q", state.Parts.Dialect, p.options.Dialect)
	}
	j, err := p.dialect.Restore(state.Dialect)
	if err != nil {
		return nil, err
	}
	return newSession(p, j, credentials), nil
}

// continueFrom restores all parts but the connection. With recovering, the other node was lost.
func (s *session) continueFrom(r *relay.Report, recovering bool) error {
	p, state, media := s.peer, r.Parts, s.peer.room.engine.media
	if err := s.client.Mover().Continue(r.Dialect, recovering); err != nil {
		return err
	}
	if state.Permissions != p.rules.Permissions || state.Grants != p.rules.Grants {
		s.client.Room(dialect.PermissionsChanged{Permissions: p.rules.Permissions, Grants: p.rules.Grants})
	}
	s.tellMutedSources(state.MutedSources)
	subscriptions, err := subscription.Restore(state.State, subscription.Restoration{
		Placeholder: media.Placeholder, Offered: state.Version > 0, Connected: !recovering && s.connection.Status().Open,
	}, s.subscriptionConfig())
	if err != nil {
		return err
	}
	s.subscriptions, s.roster = subscriptions, newRoster(s, state.Choice())
	s.roster.restore(state.Others)
	s.metadata, s.moves.arrived, s.moves.delivered = media.Metadata(state.Metadata), true, state.Messages
	s.inbox.restore(state.Inbox)
	s.packets.Restore(state.Packets)
	s.setSelection(state.Selection)
	return nil
}

// enter joins the room in place of the session on another node, and publishes the restored tracks.
func (s *session) enter() error {
	m, err := s.peer.room.join(s)
	if err != nil {
		return err
	}
	s.member, s.peer.session = m, s
	s.connection.Publisher().Arrive(publisher{m})
	s.checkpoints.outdate()
	return nil
}
