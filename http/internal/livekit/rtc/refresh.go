package rtc

import (
	"cmp"
	"encoding/json"
	"log/slog"
	"sync"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	refreshPeriod = 5 * time.Minute
	refreshLife   = 10 * time.Minute
	// maxRefreshToken leaves room for a join_request in the 64 KiB that a request's header may have.
	maxRefreshToken = 48 << 10
)

// refresher sends a client the tokens with which it reconnects.
type refresher struct {
	keys  auth.Keys
	first auth.Claims
	send  func(message []byte)
	log   *slog.Logger
	// failed ends the connection after a panic of the timer.
	failed func(error)
	// ahead is how far the first token shows the backend's clock to be ahead, which is exact only to a
	// second. earliest keeps a refresh token after the revocations that the first token has passed.
	ahead, earliest int64
	// create is what the first token asks of a new room.
	create *lkpb.CreateRoomRequest
	rooms  rooms.Rooms

	mu              sync.Mutex
	peer            string
	profile         livekit.Profile
	roomConfig      json.RawMessage // replaces that of the first token once the backend has stopped its egress
	timer           *time.Timer
	stopped, warned bool
}

func newRefresher(h *Handler, j *join, send func([]byte), log *slog.Logger) *refresher {
	r, issued := &refresher{keys: h.Keys, first: j.claims, send: send, log: log, create: j.create, rooms: h.Admission.Rooms}, j.peer.Issued
	r.first.Refresh.Undated = j.peer.Entry.Undated
	if ahead := issued - admit.EndOfSecond(0) - time.Now().UnixMilli(); ahead <= admit.MaxAhead {
		d := h.Admission.Deletions
		revoked := max(d.Until(string(j.room)), d.Summary(string(j.room), j.claims.Subject).Outdated)
		r.ahead, r.earliest = max(0, ahead), min(issued, revoked+1)
		r.first.Refresh.First = cmp.Or(j.claims.Refresh.First, issued)
	}
	return r
}

func (r *refresher) update(peer string, p livekit.Profile) {
	r.mu.Lock()
	r.peer, r.profile = peer, p
	r.mu.Unlock()
	r.refresh()
}

// latest returns the profile of the last update, or the given one unless that is older.
func (r *refresher) latest(given livekit.Profile) livekit.Profile {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.profile.Version > given.Version {
		return r.profile
	}
	return given
}

// claims are those of a token of this moment.
func (r *refresher) claims(peer string, p livekit.Profile) auth.Claims {
	c := r.first
	c.Name, c.Refresh.GivenName, c.Metadata, c.Attributes = p.Name, p.GivenName, p.Metadata, p.Attributes
	if attributes, known := p.BackendAttributes(); known {
		c.SetSignedAttributes(attributes)
	}
	c.Video, c.SIP = auth.JoinGrant(c.Video.Room, p.Permission), auth.SIPGrant{} // rights to the server API are not prolonged
	c.Refresh.Peer, c.Refresh.Back = peer, nil
	c.Refresh.Issued = max(r.earliest, r.now()) // after the change that it reports
	return c
}

// now is by the backend's clock, and after all that has happened.
func (r *refresher) now() int64 { return time.Now().UnixMilli() + r.ahead + 1 }

func (r *refresher) sign(c auth.Claims) (string, error) {
	return r.keys.Sign(c, max(refreshLife, time.Until(r.first.ExpiresAt.Time)))
}

func (r *refresher) refresh() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped {
		return
	}
	if r.timer == nil {
		r.timer = run.Timer(refreshPeriod, r.failed, r.refresh)
	}
	r.timer.Reset(refreshPeriod)
	c := r.claims(r.peer, r.profile)
	c.RoomConfig = r.currentConfig()
	text, err := r.sign(c)
	if len(text) > maxRefreshToken {
		if !r.warned {
			r.log.Warn("metadata and attributes do not fit into a token, so a full reconnect resets them", "bytes", len(text), "limit", maxRefreshToken)
		}
		c.Metadata, c.Attributes, r.warned = r.first.Metadata, r.first.Attributes, true
		if attributes, known := r.profile.BackendAttributes(); known {
			c.SetSignedAttributes(room.ReportedAttributes(attributes))
		}
		text, err = r.sign(c)
	}
	if err != nil {
		r.log.Error("cannot sign a refresh token", "error", err)
		return
	}
	r.send(encodeRefresh(text))
}

// currentConfig omits an egress that the backend has stopped, because a token may outlast the record of that. r.mu is held.
func (r *refresher) currentConfig() json.RawMessage {
	if rest := r.rooms.WithoutStoppedEgress(r.first.RoomID(r.first.Video.Room), r.create); rest != r.create {
		config, _, _ := r.first.RoomConfiguration() // create has come from it
		config.Egress, r.create = rest.Egress, rest
		r.roomConfig, _ = protojson.Marshal(config) // its texts have come from JSON
	}

	if r.roomConfig != nil {
		return r.roomConfig
	}
	return r.first.RoomConfig
}

func encodeRefresh(token string) []byte {
	return encode(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_RefreshToken{RefreshToken: token}})
}

func (r *refresher) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped = true; r.timer != nil {
		r.timer.Stop()
	}
}
