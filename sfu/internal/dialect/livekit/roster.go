package livekit

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	lk "github.com/fjord-media/fjord/internal/livekit"
	"github.com/fjord-media/fjord/internal/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// departedLife is above the time for which a client can miss responses and still resume.
const departedLife = 90 * time.Second

// roster is the other participants, as the client knows them.
type roster struct {
	call       *call
	attributes map[string]string
	room       *lkpb.Room                  // the last one that was sent
	early      map[string][]*forward.Track // of endpoints that are about to be added

	// mu guards changes of Others, and of their endpoints and sids, against namesOf.
	mu        sync.Mutex
	Others    map[string]*participant // by endpoint
	Departed  []departure
	Recording recording
	// Version counts for this client, so it also rises when either participant changes nodes.
	Version uint32
}

// participant shares its texts and its description with the room's other clients.
type participant struct {
	Endpoint endpoint
	SID      string
	Tracks   []*remoteTrack
	Role     role                        `json:",omitzero"`
	quality  *lkpb.ConnectionQualityInfo // nil: none was sent
	shared   *description                // nil after a move; see roster.shared
}

type endpoint struct {
	ID, Type string
	Identity dialect.Identity
	Metadata json.RawMessage
}

// remoteTrack stays while it is published or has a slot. So it is known before its m-line, and
// outlasts an absence of its publisher.
type remoteTrack struct {
	ID                 string
	Info               *lkpb.TrackInfo
	RIDs               []string
	Published, HasSlot bool
	Forbidden          bool // by its publisher
	Suspended          bool
	Announced          bool `json:",omitzero"` // the client has the first state of its stream
	Settings           *lkpb.UpdateTrackSettings
	received           bool   // by the client before its last resume
	encoded            []byte // Info; nil after a move
}

type departure struct {
	SID, Identity string
	At            time.Time
	Reason        lkpb.DisconnectReason `json:",omitzero"`
}

func endpointOf(e dialect.EndpointInfo) endpoint {
	raw, ok := e.Metadata.(json.RawMessage)
	if !ok {
		raw = forward.RawJSON(e.Metadata)
	}
	return endpoint{ID: e.ID, Type: string(e.Type), Identity: e.Identity, Metadata: raw}
}

func (e endpoint) view() lk.Endpoint {
	return lk.Endpoint{ID: e.ID, Type: e.Type, Identity: e.Identity, Metadata: e.Metadata}
}

func (p *participant) track(id string) *remoteTrack {
	if p == nil {
		return nil
	}
	if at := slices.IndexFunc(p.Tracks, func(t *remoteTrack) bool { return t.ID == id }); at >= 0 {
		return p.Tracks[at]
	}
	return nil
}

// tracks yields those of all participants.
func (r *roster) tracks(yield func(*participant, *remoteTrack) bool) {
	for _, p := range r.Others {
		for _, t := range p.Tracks {
			if !yield(p, t) {
				return
			}
		}
	}
}

func (r *roster) sidOf(endpoint string) string {
	if endpoint == r.call.socket.id {
		return r.call.self.Profile.SID
	}
	if p := r.Others[endpoint]; p != nil {
		return p.SID
	}
	return ""
}

// msid is the form from which clients read a track's participant.
func (r *roster) msid(t *forward.Track) string {
	sid := lk.TrackSID(t.Owner(), t.ID())
	return r.sidOf(t.Owner()) + "|" + sid + " " + sid
}

// namesOf returns the identities of the known sids. Any goroutine may call it.
func (r *roster) namesOf(sids []string) (names []string) {
	if len(sids) == 0 {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.Others {
		if slices.Contains(sids, p.SID) {
			names = append(names, p.Endpoint.view().Name())
		}
	}
	return names
}

// put adds a participant.
func (r *roster) put(d *description) *participant {
	p := &participant{Endpoint: d.endpoint, SID: d.sid, Role: d.role, shared: d}
	r.mu.Lock()
	r.Others[p.Endpoint.ID] = p
	r.mu.Unlock()
	r.setTracks(p, r.early[p.Endpoint.ID])
	if delete(r.early, p.Endpoint.ID); len(r.early) == 0 {
		r.early = nil
	}
	return p
}

func (r *roster) shared(p *participant) *description {
	if p.shared == nil {
		p.shared = newDescription(p.Endpoint, r.call.socket.log)
	}
	return p.shared
}

// encoded is nil for a track that has no Info yet.
func (r *roster) encoded(t *remoteTrack) []byte {
	if t.encoded == nil && t.Info != nil {
		t.encoded = encodeTrack(t.Info, r.call.socket.log)
	}
	return t.encoded
}

func (r *roster) added(u *dialect.EndpointAdded) {
	p := r.put(r.descriptionOf(u.Endpoint, u.Cache))
	if p.Endpoint.view().Listed() {
		r.tellOf(p)
	}
	if p.records() {
		r.tellRoom()
	}
}

// updated takes another sid or identity as a participant that has left, and a new one.
func (r *roster) updated(u dialect.EndpointUpdated) {
	p := r.Others[u.Endpoint.ID]
	if p == nil || !p.Endpoint.view().Listed() {
		return
	}
	next := r.descriptionOf(u.Endpoint, u.Cache)
	if next.sid != p.SID {
		r.remove(u.Endpoint.ID, lkpb.DisconnectReason_DUPLICATE_IDENTITY)
		r.tellOf(r.put(next))
		return
	}
	if next.endpoint.view().Name() != p.Endpoint.view().Name() { // SDKs find the receivers of its tracks by the old one
		r.call.socket.reconnect(errors.New("the identity of another participant has changed"))
	}
	r.mu.Lock()
	p.Endpoint, p.shared = next.endpoint, next
	r.mu.Unlock()
	r.tellOf(p)
}

func (r *roster) remove(id string, reason lkpb.DisconnectReason) {
	p := r.Others[id]
	if p == nil {
		return
	}
	r.mu.Lock()
	delete(r.Others, id)
	r.mu.Unlock()
	if p.records() {
		r.tellRoom()
	}
	if !p.Endpoint.view().Listed() {
		return
	}
	for len(r.Departed) > 0 && time.Since(r.Departed[0].At) > departedLife {
		r.Departed = r.Departed[1:]
	}
	identity := p.Endpoint.view().Name()
	p.Tracks, reason = nil, cmp.Or(r.shared(p).ended, reason) // the room's record has only a room.Disconnect
	// SDKs go by the identity, and would take the reason of an earlier departure.
	r.Departed = slices.DeleteFunc(r.Departed, func(d departure) bool { return d.Identity == identity })
	r.Departed = append(r.Departed, departure{SID: p.SID, Identity: identity, At: time.Now(), Reason: reason})
	gone := appendNumber(appendNumber(nil, infoState, uint64(lkpb.ParticipantInfo_DISCONNECTED)), infoReason, uint64(reason))
	r.tellParts(r.describe(p, updateParticipants, gone...))
}

// list takes all tracks that an endpoint publishes now.
func (r *roster) list(owner string, tracks []*forward.Track) {
	p := r.Others[owner]
	if p == nil || r.call.move.arriving {
		if r.early == nil {
			r.early = map[string][]*forward.Track{}
		}
		if len(tracks) > 0 || p != nil {
			r.early[owner] = tracks
		}
		return
	}
	changed, permissions := r.setTracks(p, tracks)
	if changed {
		r.tellOf(p)
	}
	for _, t := range permissions {
		r.call.reception.tellPermission(p, t)
	}
}

// catchUp lists the tracks that the room had when the client arrived.
func (r *roster) catchUp() {
	early := r.early
	r.early = nil
	for owner, tracks := range early {
		r.list(owner, tracks)
	}
}

// setTracks also returns the tracks that their publisher has just allowed or forbidden.
func (r *roster) setTracks(p *participant, tracks []*forward.Track) (changed bool, permissions []*remoteTrack) {
	for _, known := range p.Tracks {
		known.Published = false
	}
	for _, t := range tracks {
		known, d := p.track(t.ID()), describeTrack(t, r.call.socket.log)
		if known == nil {
			known = &remoteTrack{ID: t.ID()}
			p.Tracks = append(p.Tracks, known)
		}
		changed = changed || !bytes.Equal(r.encoded(known), d.encoded)
		known.Info, known.encoded, known.RIDs, known.Published = d.info, d.encoded, t.Config().RIDs, true
		if forbidden := !r.call.self.Profile.Permission.GetRecorder() && !forward.InAudience(t, r.call.self.endpoint().Name()); forbidden != known.Forbidden {
			known.Forbidden, permissions = forbidden, append(permissions, known)
		}
	}
	return p.prune() || changed, permissions
}

func (p *participant) prune() (changed bool) {
	before := len(p.Tracks)
	p.Tracks = slices.DeleteFunc(p.Tracks, func(t *remoteTrack) bool { return !t.Published && !t.HasSlot })
	return len(p.Tracks) != before
}

// released takes tracks that have lost their slots.
func (r *roster) released(owner string, ids []string) {
	p := r.Others[owner]
	for _, id := range ids {
		if t := p.track(id); t != nil {
			t.HasSlot, t.Suspended, t.Announced = false, false, false
		}
	}
	if p != nil && p.prune() {
		r.tellOf(p)
	}
}
