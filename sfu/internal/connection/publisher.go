package connection

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/forward"
)

const (
	// RepublishLimit is how long a client that has joined again has to publish its former tracks.
	RepublishLimit = 5 * time.Second
	// maxTracksMetadata bounds the bytes of metadata of all tracks of a peer together. A client that
	// joins gets them four times.
	maxTracksMetadata = 1 << 20
)

// Member is the client's place in its room. Tracks are named by their published ids.
type Member interface {
	Publish(...forward.TrackConfig) ([]*forward.Track, error)
	// Announce is Publish for tracks that exist already.
	Announce([]*forward.Track)
	Unpublish(ids ...string)
	// Withhold is Unpublish because a permission was lost.
	Withhold(id string)
	MuteTrack(id string, by forward.MutedBy)
	SetAudience(id string, a *forward.Audience)
	UpdateTrackMetadata(id string, metadata any)
	ToggleEncoding(id, rid string, disabled bool)
}

// Publisher has the tracks that a client sends, and publishes those that the rules permit. Its methods
// name tracks by the client's ids, and ignore unknown ones.
type Publisher struct {
	config  *Config
	link    *forward.Link
	tracks  map[string]*publication // with those that the rules withhold
	weights map[string]int          // bytes of metadata
	refused []string                // by the newest offer

	member   Member      // nil before Join
	pending  *sentTracks // of an offer before Join
	former   []forward.TrackInfo
	joinedAt time.Time
}

// publication is a track of the client.
type publication struct {
	*forward.UpTrack
	metadata    any
	audience    *forward.Audience
	mutedByPeer bool
	exempt      bool // from the mute of its source
}

func newPublisher(config *Config, link *forward.Link) *Publisher {
	return &Publisher{config: config, link: link, tracks: map[string]*publication{}, weights: map[string]int{}}
}

// Join publishes what the client has offered so far. former are the tracks of its previous session.
func (p *Publisher) Join(m Member, former []forward.TrackInfo) {
	p.member, p.former, p.joinedAt = m, former, time.Now()
	if offer := p.pending; offer != nil {
		p.pending = nil
		p.publish(offer)
	}
}

func (p *Publisher) publish(s *sentTracks) {
	if p.member == nil {
		p.pending = s
		return
	}
	maps.DeleteFunc(p.weights, func(id string, _ int) bool { return !slices.Contains(s.kept, id) })
	var gone []string
	for id, u := range p.tracks {
		if !slices.Contains(s.kept, id) {
			gone = append(gone, u.Config().ID)
			delete(p.tracks, id)
		}
	}
	if len(gone) > 0 {
		p.member.Unpublish(gone...)
	}
	for _, u := range s.fresh {
		p.tracks[u.Offered()] = u
	}
	var offered []*publication
	for _, id := range s.kept {
		offered = append(offered, p.tracks[id])
	}
	p.enforce(offered...)
}

// takeFormer finds the former track that lends a new one its id: one with the same id, or else one of
// the same kind and metadata that the offer does not name.
func (p *Publisher) takeFormer(t forward.TrackInfo, offered map[string]OfferedTrack) (former forward.TrackInfo, ok bool) {
	if !p.config.RenamesTracks || time.Since(p.joinedAt) > RepublishLimit {
		return former, false
	}
	at := slices.IndexFunc(p.former, func(o forward.TrackInfo) bool { return o.ID == t.ID })
	if at < 0 {
		at = slices.IndexFunc(p.former, func(o forward.TrackInfo) bool {
			for _, named := range offered {
				if named.ID == o.ID {
					return false
				}
			}
			return o.Kind == t.Kind && forward.SameJSON(o.Metadata, t.Metadata)
		})
	}
	if at < 0 {
		return former, false
	}
	former = p.former[at]
	p.former = slices.Delete(p.former, at, at+1)
	return former, true
}

// SetMetadata replaces a track's metadata, or causes MetadataRefused.
func (p *Publisher) SetMetadata(id string, given any) {
	u := p.tracks[id]
	if u == nil {
		return
	}
	if metadata, ok := p.takeMetadata(id, given, p.config.Owner.ChangeMetadata); ok {
		u.metadata = metadata
		p.enforce(u) // they may mark it as a screen share now
		p.member.UpdateTrackMetadata(u.Config().ID, metadata)
	}
}

func (p *Publisher) takeMetadata(id string, given any, convert func(any) (any, error)) (metadata any, ok bool) {
	raw, _ := given.(json.RawMessage)
	total := len(raw)
	for other, weight := range p.weights {
		if other != id {
			total += weight
		}
	}
	err := fmt.Errorf("metadata of all tracks are too large: at most %d bytes are allowed", maxTracksMetadata)
	if total <= maxTracksMetadata {
		metadata, err = convert(given)
	}
	if err != nil {
		p.config.Owner.Connection(MetadataRefused{TrackID: id, Err: err})
		return nil, false
	}
	p.weights[id] = len(raw)
	return metadata, true
}

// Track is nil unless the room has it.
func (p *Publisher) Track(id string) *forward.Track {
	if u := p.tracks[id]; u != nil {
		return u.Track()
	}
	return nil
}

// Remove unpublishes a track without waiting for the client's next offer.
func (p *Publisher) Remove(id string) {
	if u := p.tracks[id]; u != nil {
		u.SetTrack(nil)
		delete(p.tracks, id)
		if p.member != nil {
			p.member.Unpublish(u.Config().ID)
		}
	}
}

// Mute is the client's own mute. It cannot undo that of the server.
func (p *Publisher) Mute(id string, muted bool) {
	if u := p.tracks[id]; u != nil {
		u.mutedByPeer = muted
		p.enforce(u)
	}
}

// SetAudience replaces who may receive a track; nil: everybody.
func (p *Publisher) SetAudience(id string, a *forward.Audience) {
	if u := p.tracks[id]; u != nil {
		u.audience = a
		p.member.SetAudience(u.Config().ID, a)
	} else if p.pending != nil {
		for _, u := range p.pending.fresh {
			if u.Offered() == id {
				u.audience = a
			}
		}
	}
}

// ToggleLayer notifies subscribers that the client has paused or resumed a simulcast layer.
func (p *Publisher) ToggleLayer(id, rid string, disabled bool) {
	if u := p.tracks[id]; u != nil {
		p.member.ToggleEncoding(u.Config().ID, rid, disabled)
	}
}

// Declare notes the bitrate and the height that the client means to send, by variant.
func (p *Publisher) Declare(id string, bitrates map[string]int, height func(rid string) int) {
	u := p.tracks[id]
	if u == nil || u.Track() == nil {
		return
	}
	for _, v := range u.Track().Variants() {
		v.SetBitrate(bitrates[v.RID()])
		forward.SetHeight(v, height(v.RID()))
	}
}
