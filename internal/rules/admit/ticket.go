// Package admit has the rules of admission that websockets, local rooms and replicated rooms share.
//
// A token admits a client, which starts a session. The session lasts until the client leaves, is
// replaced, or has been disconnected for Grace. Until then the client may connect again with the
// same token, whether or not that has expired.
package admit

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"time"

	"github.com/fjord-media/fjord/internal/rules/roomerr"
)

// Grace is how long a session and a pass outlast a connection. It covers several reconnection attempts
// at the client's longest backoff, which is 30 s.
const Grace = 2 * time.Minute

// NoExpiry is the end of an invitation that lasts as long as its room.
var NoExpiry = time.Date(9999, time.December, 31, 0, 0, 0, 0, time.UTC)

// ErrNoSession refuses an expired token that would start a session.
var ErrNoSession = roomerr.New("no_session", 0, "", "the token has expired, and its session has ended")

// ErrNoDialect refuses a client whose signaling protocol the room's node lacks.
var ErrNoDialect = roomerr.New("no_dialect", 0, "", "the node of the room does not have the client's dialect")

// OtherDevice is the reason of the removal that a replaced client is sent. Fjord's client has the same text.
const OtherDevice = "joined on another device"

// Ticket is what a room learns of the token of a connection. It goes between nodes as JSON.
type Ticket struct {
	Session
	Expired bool `json:",omitzero"`
	Replace bool `json:",omitzero"` // the claim of a join token
	// JoinsMove is for a client whose move begins with a new websocket. That must not wait for the move to end.
	JoinsMove bool
	// Finishes is for a websocket on a draining node whose media have moved. It passes its last requests on,
	// and its handler then closes it.
	Finishes bool `json:"-"`
	// Rejoins is for a websocket that stays open while its handler resumes the session.
	Rejoins bool `json:",omitzero"`
	// Starts is for the first websocket of a session whose later ones only resume.
	Starts bool `json:",omitzero"`
	// Publishes is for a connection that can receive nothing, as those of WHIP and RTMP.
	Publishes bool `json:",omitzero"`
	// Admitted says that the room's owner has just let the peer in, which this node's copy may not show yet.
	Admitted bool `json:"-"`
}

// Retries reports whether the client tries another node after a refusal. LiveKit's SDKs give up, or start a new session.
func (t Ticket) Retries() bool { return !t.Starts && !t.OnlyResumes() }

// OnlyResumes reports whether the websocket cannot start a session, so that any other media node would end the one that it has.
func (t Ticket) OnlyResumes() bool { return t.JoinsMove || t.Rejoins || t.Finishes }

// Session identifies the token and the client of a peer's latest connection.
type Session struct {
	Key    string `json:",omitzero"` // of SessionKey; empty for WHIP and WHEP
	Issued int64  `json:",omitzero"` // of a join token, in Unix milliseconds
}

// SessionKey is a digest, so that no node stores a usable token. Fishjam's clients have no id.
func SessionKey(token, clientID string) string {
	sum := sha256.Sum256([]byte(token + "\x00" + clientID))
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}

// Check returns ErrNoSession for an expired token, unless it continues the peer's latest session.
// lostAt is when that session lost its connection, and zero if it has ended otherwise.
func (t Ticket) Check(latest Session, connected bool, lostAt, now time.Time) error {
	running := connected || now.Sub(lostAt) < Grace
	if t.Expired && (!running || t.Key != latest.Key) {
		return ErrNoSession
	}
	return nil
}

// Replaces reports whether the connection ends another session although its client responds.
// Without Issued, the order of the connections decides.
func (t Ticket) Replaces(current Session) bool {
	return t.Replace && !t.Expired && (t.Issued == 0 || t.Issued >= current.Issued)
}

// TicketOf returns the ticket of a room.PeerSink, which is zero if the sink has none.
func TicketOf(sink any) Ticket {
	holder, ok := sink.(interface{ Ticket() Ticket })
	if !ok {
		return Ticket{}
	}
	return holder.Ticket()
}

// ResumeTime is how long a client with Ticket.JoinsMove may need to finish a resume. If the server closes
// its new websocket before that, it may join again.
const ResumeTime = 2600 * time.Millisecond

// LongestPause is how long a machine may pause without failing a join or ending a session.
const LongestPause = 5 * time.Second

// ErrSilent ends the move of a client that has replaced its websocket, and has not sent its first event in time.
var ErrSilent = errors.New("the client has sent nothing on its new websocket")
