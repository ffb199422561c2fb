package rtc

import (
	"log/slog"
	"sync"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/internal/livekit"
	"github.com/fjord-media/fjord/internal/livekit/lkpb"
	"github.com/fjord-media/fjord/internal/run"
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

	mu              sync.Mutex
	current         auth.Claims
	timer           *time.Timer
	stopped, warned bool
}

func (r *refresher) update(peer string, p livekit.Profile) {
	c := r.first
	c.Name, c.Metadata, c.Attributes, c.Refresh.Peer = p.Name, p.Metadata, p.Attributes, peer
	c.Video = auth.JoinGrant(c.Video.Room, p.Permission) // rights to the server API are not prolonged
	r.mu.Lock()
	r.current = c
	r.mu.Unlock()
	r.refresh()
}

func (r *refresher) refresh() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped {
		return
	}
	if r.timer == nil {
		r.timer = run.Timer(refreshPeriod, run.LogPanic, r.refresh)
	}
	r.timer.Reset(refreshPeriod)
	c, life := r.current, max(refreshLife, time.Until(r.first.ExpiresAt.Time))
	c.Refresh.Issued = time.Now().UnixMilli() + 1 // after the change that it reports
	text, err := r.keys.Sign(c, life)
	if len(text) > maxRefreshToken {
		if !r.warned {
			r.log.Warn("metadata and attributes do not fit into a token, so a full reconnect resets them", "bytes", len(text), "limit", maxRefreshToken)
		}
		c.Metadata, c.Attributes, r.warned = r.first.Metadata, r.first.Attributes, true
		text, err = r.keys.Sign(c, life)
	}
	if err != nil {
		r.log.Error("cannot sign a refresh token", "error", err)
		return
	}
	r.send(encode(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_RefreshToken{RefreshToken: text}}))
}

func (r *refresher) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped = true; r.timer != nil {
		r.timer.Stop()
	}
}
