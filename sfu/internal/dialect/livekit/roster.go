package livekit

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// departedLife is above the time for which a client can miss responses and still resume.
const departedLife = 90 * time.Second

// roster is the other participants, as the client knows them.
type roster struct {
	call          *call
	attributes    map[string]string
	room          *lkpb.Room                  // the last one that was sent
	early         map[string][]*forward.Track // of endpoints that are about to be added
	counts        counts
	countsPeriods int // since tellCounts has last compared the room

	// mu guards changes of Others, and of their descriptions, against namesOf.
	mu        sync.Mutex
	Others    map[string]*participant // by endpoint
	Departed  []*departure            // oldest first; see lastDepartures
	Recording recording
	// Version counts for this client, so it also rises when either participant changes nodes.
	Version uint32
}

// participant is small, because a room has one for each pair of clients. They share the description.
type participant struct {
	*description
	Tracks  []*remoteTrack
	Role    role                        // as last sent
	quality *lkpb.ConnectionQualityInfo // nil: none was sent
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
		return p.sid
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
		if slices.Contains(sids, p.sid) {
			names = append(names, p.name)
		}
	}
	return names
}

// expect makes room for the first participants.
func (r *roster) expect(n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.Others) == 0 {
		r.Others = make(map[string]*participant, n)
	}
}

// replace takes nil to remove a participant.
func (r *roster) replace(id string, p *participant) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if before := r.Others[id]; before != nil {
		r.counts.add(before, -1)
	}
	if p == nil {
		delete(r.Others, id)
		return
	}
	r.Others[id] = p
	r.counts.add(p, 1)
}

// put adds a participant.
func (r *roster) put(d *description) *participant {
	p := &participant{description: d, Role: d.role}
	r.replace(p.endpoint.ID, p)
	r.setTracks(p, r.early[p.endpoint.ID], nil)
	if delete(r.early, p.endpoint.ID); len(r.early) == 0 {
		r.early = nil
	}
	return p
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
	if p.listed {
		r.tellOf(p)
	}
	if p.records() {
		r.tellRoom()
	}
}

// updated takes another sid or identity as a participant that has left, and a new one.
func (r *roster) updated(u dialect.EndpointUpdated) {
	p := r.Others[u.Endpoint.ID]
	if p == nil || !p.listed {
		return
	}
	next := r.descriptionOf(u.Endpoint, u.Cache)
	if next.sid != p.sid {
		r.remove(u.Endpoint.ID, lkpb.DisconnectReason_DUPLICATE_IDENTITY)
		r.tellOf(r.put(next))
		return
	}
	if next.name != p.name { // SDKs find the receivers of its tracks by the old one
		r.call.socket.reconnect(errors.New("the identity of another participant has changed"))
	}
	r.counts.add(p, -1)
	r.mu.Lock()
	p.description = next
	r.mu.Unlock()
	r.counts.add(p, 1)
	r.tellOf(p)
}

func (r *roster) remove(id string, reason lkpb.DisconnectReason) {
	p := r.Others[id]
	if p == nil {
		return
	}
	if r.replace(id, nil); p.records() {
		r.tellRoom()
	}
	if !p.listed {
		return
	}
	for len(r.Departed) > 0 && time.Since(r.Departed[0].At) > departedLife {
		r.Departed = r.Departed[1:]
	}
	reason = cmp.Or(p.ended, reason) // the room's record has only a room.Disconnect
	r.Departed = append(r.Departed, p.departed(reason))
	info := encodedInfo{shared: p.encoded}
	info.set(infoVersion, r.nextVersion())
	info.set(infoState, uint32(lkpb.ParticipantInfo_DISCONNECTED))
	info.set(infoReason, uint32(reason))
	r.tellInfo(&info)
}

// lastDepartures has one for each identity. SDKs go by that, and would take the reason of an earlier one.
func (r *roster) lastDepartures() []*departure {
	last := map[string]*departure{}
	for _, d := range r.Departed {
		last[d.Identity] = d
	}
	return slices.DeleteFunc(slices.Clone(r.Departed), func(d *departure) bool { return last[d.Identity] != d })
}

// list takes all tracks that an endpoint publishes, with their states or nil for the present ones.
func (r *roster) list(owner string, tracks []*forward.Track, states *dialect.TrackStates) {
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
	changed, permissions := r.setTracks(p, tracks, states)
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
		r.list(owner, tracks, nil)
	}
}

// setTracks also returns the tracks that their publisher has just allowed or forbidden.
func (r *roster) setTracks(p *participant, tracks []*forward.Track, states *dialect.TrackStates) (changed bool, permissions []*remoteTrack) {
	for _, known := range p.Tracks {
		known.Published = false
	}
	described := describeTracks(tracks, states, r.call.socket.log)
	for i, t := range tracks {
		known, d := p.track(t.ID()), described[i]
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
