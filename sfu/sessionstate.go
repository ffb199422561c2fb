package sfu

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/fjord-media/fjord/internal/rules/grant"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/packetbus"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
	"github.com/fjord-media/fjord/sfu/turn"
)

// A session crosses between nodes as a snapshot and a report. Each is one JSON object, to which every
// part adds its own fields. Fields may be added, but not renamed.

// snapshot is what the target of a move needs to receive the client's packets, except for the keys.
type snapshot = withDialect[snapshotParts]

type snapshotParts struct {
	Dialect string `json:",omitzero"` // see PeerOptions.Dialect
	connection.Snapshot
}

// report is the last state of a session: all that the client knows, and the highest numbers that were
// sent to it.
type report = withDialect[reportParts]

type reportParts struct {
	Messages    []uint64         // delivered since the move began
	Inbox       *savedInbox      `json:",omitzero"` // nil in a checkpoint, and from release 915440e2
	Packets     *packetbus.Saved `json:"PacketPort,omitzero"`
	Metadata    json.RawMessage
	Permissions Permissions
	Grants      grant.Set          `json:",omitzero"`
	Selection   *dialect.Selection `json:",omitzero"`
	Others      []remoteEndpoint

	connection.Report
	subscription.State
}

// withDialect adds the fields of a dialect, which only that dialect can read.
type withDialect[T any] struct {
	parts   T
	dialect json.RawMessage // an object; after decoding, the whole one
}

func (w withDialect[T]) MarshalJSON() ([]byte, error) {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false) // metadata stay as they are
	if err := encoder.Encode(w.parts); err != nil {
		return nil, err
	}
	fields, isObject := bytes.CutPrefix(w.dialect, []byte("{"))
	if !isObject || string(fields) == "}" {
		return text.Bytes(), nil
	}
	return slices.Concat(bytes.TrimSuffix(text.Bytes(), []byte("}\n")), []byte(","), fields), nil
}

func (w *withDialect[T]) UnmarshalJSON(text []byte) error {
	w.dialect = bytes.Clone(text)
	return json.Unmarshal(text, &w.parts)
}

// snapshot calls done on any goroutine. held is the offer with which the client moves, or nil.
func (s *session) snapshot(held *connection.Negotiation, done func(state *snapshot, keys []byte)) {
	name, fields := s.peer.options.Dialect, forward.RawJSON(s.client.Mover().Snapshot())
	s.connection.Snapshot(held, func(state connection.Snapshot, keys []byte) {
		done(&snapshot{snapshotParts{name, state}, fields}, keys)
	})
}

// report describes the session, and leaves it running. present are the endpoints of the room.
func (s *session) report(saved *snapshot, present []EndpointState) *report {
	r := s.ownReport(present)
	r.dialect = forward.RawJSON(s.client.Mover().Report())
	r.parts.State, r.parts.Report = s.subscriptions.Save(), s.connection.Report(saved.parts.Snapshot)
	return r
}

// stopAndReport ends all sending to the client, in both media and signaling.
func (s *session) stopAndReport(d *departure, present []EndpointState) *report {
	r := s.ownReport(present)
	r.parts.Messages, r.parts.Inbox = d.messages, s.inbox.save()
	r.parts.Packets = s.packets.depart()
	for _, result := range s.results { // the target is a node of the room, so it gets these messages
		result.send("")
	}
	r.dialect = forward.RawJSON(s.client.Mover().Stop())
	r.parts.State = s.subscriptions.Stop()
	r.parts.Report = s.connection.Stop(d.snapshot.parts.Snapshot)
	s.close() // before any other event could begin a subscription
	return r
}

func (s *session) ownReport(present []EndpointState) *report {
	rules := s.peer.rules
	return &report{parts: reportParts{
		Metadata: forward.RawJSON(s.member.metadata()), Permissions: rules.Permissions, Grants: rules.Grants, Selection: rules.selection, Others: s.roster.save(present),
	}}
}

// restoreSession makes the session of a snapshot. Its connection is still to be restored.
func (p *Peer) restoreSession(state *snapshot, credentials turn.Credentials) (*session, error) {
	if state.parts.Dialect != p.options.Dialect {
		return nil, fmt.Errorf("the session has the dialect %.32q, but the peer has %.32q", state.parts.Dialect, p.options.Dialect)
	}
	j, err := p.dialect.Restore(state.dialect)
	if err != nil {
		return nil, err
	}
	return newSession(p, j, credentials), nil
}

// continueFrom restores all parts but the connection. With recovering, the other node was lost.
func (s *session) continueFrom(r *report, recovering bool) error {
	p, state, media := s.peer, r.parts, s.peer.room.engine.media
	if err := s.client.Mover().Continue(r.dialect, recovering); err != nil {
		return err
	}
	if state.Permissions != p.rules.Permissions || state.Grants != p.rules.Grants {
		s.client.Room(dialect.PermissionsChanged{Permissions: p.rules.Permissions, Grants: p.rules.Grants})
	}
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
	s.packets.restore(state.Packets)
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
