package mixed

// How a ledger repeats a request that got 503 or no response, as the manual tells a backend to.

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const (
	retryAfter = time.Second
	// maxPending is the number of requests to repeat at which a ledger makes no new ones.
	maxPending = 4
)

// ledgerAttempt sends a request to a node, and reports whether the response is final.
type ledgerAttempt func(*spanlab.Node) (isFinal bool)

type ledgerRetry struct {
	due     time.Time
	attempt ledgerAttempt
}

// try makes an attempt, and has a ledger that retries repeat it later.
func (l *ledger) try(n *spanlab.Node, attempt ledgerAttempt) {
	if !attempt(n) && l.retries {
		l.pending = append(l.pending, ledgerRetry{time.Now().Add(retryAfter), attempt})
	}
}

// retry repeats the oldest request if that is due.
func (l *ledger) retry(n *spanlab.Node) {
	if len(l.pending) == 0 || time.Now().Before(l.pending[0].due) {
		return
	}

	next := l.pending[0]
	l.pending = l.pending[1:]
	l.try(n, next.attempt)
}

// findExisting takes the response "already exists" to a retry: an earlier attempt has created the room. It reports
// false if the backend cannot tell which node has it.
func (l *ledger) findExisting(n *spanlab.Node, id string, r *ledgerRoom) bool {
	var refusal struct {
		Errors  string
		Address string `json:"fishjam_address"`
	}
	if json.Unmarshal([]byte(l.response), &refusal) != nil || !strings.Contains(refusal.Errors, "already exists") {
		return false
	}
	if r.reused { // it may be the deleted room, on the other side of a partition
		return true
	}

	needsSearch := l.ownRoomsOnly && refusal.Address == ""
	if needsSearch && n.Status(http.MethodGet, "/room/"+id, "") != http.StatusOK {
		return false
	}
	r.fate, r.found, r.confirmed = exists, true, time.Now()
	r.address = cmp.Or(refusal.Address, n.Address)
	return true
}
