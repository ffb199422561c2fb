package sfu

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/directory"
	"github.com/fjord-media/fjord/sfu/internal/relay"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
)

const (
	rosterPageInterval = 50 * time.Millisecond
	// The second page follows the first assignment of slots by audioLead, so that the client starts its
	// audio first. A client that gets no slot waits for longestRosterDelay.
	audioLead          = 300 * time.Millisecond
	longestRosterDelay = time.Second
)

// pooledRoster gives a client with a pool the room's directory, in batches.
type pooledRoster struct {
	session *session
	size    subscription.PoolSize
	entered *directory.Directory // guarded by Room.mu

	directory    *directory.Directory // nil before the session has joined
	rules        Rules                // by which the client's roster was made
	pages        directory.RosterPages
	pagesStarted bool
}

// notice ignores most notices, because the directory replaces them.
func (r *pooledRoster) notice(n Notice) {
	switch n := n.(type) {
	case AudienceChanged: // it must not wait for the next batch
		r.session.post(func() {
			r.send([]string{n.Track.Owner()})
			r.session.subscriptions.Apply(subscription.RulesChanged{})
		})
	case Joined:
		d, entries := r.session.peer.room.enterDirectory(r)
		r.entered = d
		r.session.post(func() { r.joined(d, entries) })
	}
}

func (r *pooledRoster) evicted() {
	if r.entered != nil && r.entered.Leave(r) {
		r.session.peer.room.directory = nil
	}
}

// Announce, Notify and Reassign implement directory.Pool.
func (r *pooledRoster) Announce(b *dialect.RosterBatch) {
	r.session.post(func() { r.session.client.Room(b) })
}

func (r *pooledRoster) Notify(b *dialect.RosterBatch) { r.session.post(func() { r.notify(b) }) }
func (r *pooledRoster) Reassign()                     { r.session.post(r.reassign) }

func (r *pooledRoster) joined(d *directory.Directory, entries []*dialect.Entry) {
	s := r.session
	r.directory, r.rules = d, s.peer.rules
	s.subscriptions.Apply(subscription.Entered{Catalog: d})
	if s.moves.rejoin(s, func() { r.notify(dialect.RosterEntries(entries)) }) {
		return
	}
	if s.join.RosterPages && len(entries) > directory.FirstRosterPage {
		entries = r.pages.First(entries)
		s.after(longestRosterDelay, r.startPages)
	}
	s.client.Room(dialect.PoolJoined{Self: s.self(), Entries: entries, Size: r.size})
	s.member.UpdateIdentity(s.peer.rules.Identity) // it may have changed since Info
	if !s.client.Negotiating() {                   // otherwise the client has asked for the round already
		s.client.Subscription(subscription.NegotiationNeeded{})
	}
}

func (r *pooledRoster) startPages() {
	if !r.pagesStarted {
		r.pagesStarted = true
		r.sendPage()
	}
}

func (r *pooledRoster) sendPage() {
	if r.send(r.pages.Next()); !r.pages.Done() {
		r.session.after(rosterPageInterval, r.sendPage)
	}
}

func (r *pooledRoster) send(ids []string) {
	if len(ids) == 0 {
		return
	}
	if entries := r.directory.Find(ids); len(entries) > 0 {
		r.session.client.Room(dialect.RosterEntries(entries))
	}
}

func (r *pooledRoster) introduce(id string) { r.send(r.pages.Take([]string{id})) }

// slotsChanged sends the owners of the slots' tracks ahead of their pages.
func (r *pooledRoster) slotsChanged(slots subscription.SlotsChanged) {
	if r.pages.Done() {
		return
	}
	var owners []string
	for _, occupant := range slots {
		if occupant != nil {
			owners = append(owners, occupant.EndpointID)
		}
	}
	r.send(r.pages.Take(owners))
	r.session.after(audioLead, r.startPages)
}

// notify sends an update before the slots change, so that the client knows each track in a slot.
func (r *pooledRoster) notify(u dialect.Update) {
	r.session.client.Room(u)
	r.reassign()
}

func (r *pooledRoster) reassign() { r.session.subscriptions.Apply(subscription.CatalogChanged{}) }

// rulesChanged lists the endpoints again of which the client receives other tracks now.
func (r *pooledRoster) rulesChanged() {
	if r.directory == nil {
		return
	}
	before := r.rules
	r.rules = r.session.peer.rules
	differs := func(t *Track) bool { return before.Receives(t) != r.rules.Receives(t) }
	if changed := slices.DeleteFunc(r.directory.List(), func(e *dialect.Entry) bool { return !e.Has(differs) }); len(changed) > 0 {
		r.session.client.Room(dialect.RosterEntries(changed))
	}
	r.session.subscriptions.Apply(subscription.RulesChanged{})
}

// selectionChanged cannot go by the room's tracks, because the directory also has those of absent endpoints.
func (r *pooledRoster) selectionChanged(Rules) { r.rulesChanged() }

// save has nothing to list, because the next node sends its whole directory.
func (r *pooledRoster) save([]EndpointState) []relay.RemoteEndpoint { return nil }

func (r *pooledRoster) restore([]relay.RemoteEndpoint) {}

func (r *pooledRoster) endGrace() {
	s := r.session
	present := dialect.RosterPresent{s.peer.id}
	for _, e := range r.directory.List() {
		present = append(present, e.Endpoint.ID)
	}
	s.client.Room(present)
	s.subscriptions.Apply(subscription.GraceEnded{})
}
