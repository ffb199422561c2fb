package auth

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// Claims are the content of a token. Issuer is the API key, and Subject the participant's identity.
type Claims struct {
	jwt.RegisteredClaims

	Name        string            `json:"name,omitempty"`
	Metadata    string            `json:"metadata,omitempty"`
	Attributes  map[string]string `json:"attributes,omitempty"`
	Kind        string            `json:"kind,omitempty"`
	KindDetails []string          `json:"kindDetails,omitempty"`
	Video       Grant             `json:"video,omitzero"`
	SIP         SIPGrant          `json:"sip,omitzero"`
	RoomConfig  json.RawMessage   `json:"roomConfig,omitempty"` // an lkpb.RoomConfiguration
	RoomPreset  string            `json:"roomPreset,omitempty"`
	SHA256      string            `json:"sha256,omitempty"` // of a webhook's body, in base64
	Refresh     Refresh           `json:"fjord,omitzero"`

	// Caller stands for the key that has signed the token, and that signs those which continue it.
	Caller project.Caller `json:"-"`

	misspelt misspellings
}

// GetExpirationTime implements jwt.Claims. An exp of 13 digits is in milliseconds, as Date.now() gives them,
// one of 16 in microseconds, and one of 19 in nanoseconds. In seconds, the token would never expire.
func (c Claims) GetExpirationTime() (*jwt.NumericDate, error) {
	if c.ExpiresAt == nil {
		return nil, nil
	}

	for _, perSecond := range []int64{1e3, 1e6, 1e9} {
		seconds := c.ExpiresAt.Unix() / perSecond
		if seconds >= 1e9 && seconds < 1e10 {
			return jwt.NewNumericDate(time.Unix(seconds, 0)), nil
		}
	}
	return c.ExpiresAt, nil
}

// SignedAt is zero for the tokens of SDKs that write no iat, and an nbf of 0.
func (c Claims) SignedAt() time.Time {
	if date := cmp.Or(c.IssuedAt, c.NotBefore); date != nil && date.Unix() > 0 {
		return date.Time
	}
	return time.Time{}
}

// Details are the KindDetails that the protocol defines, each once.
func (c Claims) Details() (details []lkpb.ParticipantInfo_KindDetail) {
	for _, name := range c.KindDetails {
		number, known := lkpb.ParticipantInfo_KindDetail_value[strings.ToUpper(name)]
		if d := lkpb.ParticipantInfo_KindDetail(number); known && !slices.Contains(details, d) {
			details = append(details, d)
		}
	}
	return details
}

// Refresh marks a token that Fjord has sent to a participant or a worker.
type Refresh struct {
	Signed

	Peer   string `json:"peer"`
	Issued int64  `json:"issued"` // in Unix milliseconds
	// First is the time of the backend's token that it continues. Tokens of release 0.4.0 lack it.
	First int64 `json:"first,omitempty"`
	// Undated is the admit.Entry.Undated of that token.
	Undated int64 `json:"undated,omitempty"`
	// MovedOut has the rooms out of which the backend has moved the participant, the latest last. It counts
	// only for a move back, never for a join.
	MovedOut []Departure `json:"movedOut,omitempty"`
	// Back is set only in the token of a move.
	Back *WayBack `json:"back,omitempty"`
	// Job is set in the tokens of an agent's job. The first of those has nothing else.
	Job Job `json:"job,omitzero"`
}

// Job binds a token to the room for which a worker has got it.
type Job struct {
	ID   string `json:"id"`
	Life int64  `json:"life,string"` // see room.Service
}

// Departure is a move out of a room.
type Departure struct {
	Room string `json:"room"` // its id
	At   int64  `json:"at"`   // in Unix milliseconds
}

// WayBack stands for the participant's last token in the room that it leaves, and so gives it no new right.
type WayBack struct {
	Room    string  `json:"room"` // its name
	Refresh Refresh `json:"fjord"`
}

// SIPGrant is the claim sip.
type SIPGrant struct {
	Admin bool `json:"admin,omitempty"`
	Call  bool `json:"call,omitempty"`
}

// Grant is the claim video.
type Grant struct {
	RoomCreate bool   `json:"roomCreate,omitempty"`
	RoomList   bool   `json:"roomList,omitempty"`
	RoomAdmin  bool   `json:"roomAdmin,omitempty"`
	RoomJoin   bool   `json:"roomJoin,omitempty"`
	Room       string `json:"room,omitempty"`

	DestinationRoom string `json:"destinationRoom,omitempty"` // of MoveParticipant

	RoomRecord   bool `json:"roomRecord,omitempty"`
	IngressAdmin bool `json:"ingressAdmin,omitempty"`

	CanPublish            *bool    `json:"canPublish,omitempty"`
	CanSubscribe          *bool    `json:"canSubscribe,omitempty"`
	CanPublishData        *bool    `json:"canPublishData,omitempty"`
	CanPublishSources     []string `json:"canPublishSources,omitempty"`
	CanUpdateOwnMetadata  bool     `json:"canUpdateOwnMetadata,omitempty"`
	CanSubscribeMetrics   bool     `json:"canSubscribeMetrics,omitempty"`
	CanManageAgentSession bool     `json:"canManageAgentSession,omitempty"`
	Hidden                bool     `json:"hidden,omitempty"`
	Recorder              bool     `json:"recorder,omitempty"`
	Agent                 bool     `json:"agent,omitempty"`
}

// Permission is what the grant allows in its room, with the defaults filled in.
func (g Grant) Permission() *lkpb.ParticipantPermission {
	p := &lkpb.ParticipantPermission{
		CanPublish: *cmp.Or(g.CanPublish, new(true)), CanSubscribe: *cmp.Or(g.CanSubscribe, new(true)),
		CanPublishData: *cmp.Or(g.CanPublishData, g.CanPublish, new(true)), CanUpdateMetadata: g.CanUpdateOwnMetadata,
		CanSubscribeMetrics: g.CanSubscribeMetrics, CanManageAgentSession: g.CanManageAgentSession, Hidden: g.Hidden, Recorder: g.Recorder, Agent: g.Agent,
	}
	for _, name := range g.CanPublishSources {
		p.CanPublishSources = append(p.CanPublishSources, lkpb.TrackSource(lkpb.TrackSource_value[strings.ToUpper(name)]))
	}
	return p
}

// JoinGrant lets a participant join a room with a permission.
func JoinGrant(room string, p *lkpb.ParticipantPermission) Grant {
	g := Grant{
		RoomJoin: true, Room: room, CanPublish: new(p.GetCanPublish()), CanSubscribe: new(p.GetCanSubscribe()), CanPublishData: new(p.GetCanPublishData()),
		CanUpdateOwnMetadata: p.GetCanUpdateMetadata(), CanSubscribeMetrics: p.GetCanSubscribeMetrics(), CanManageAgentSession: p.GetCanManageAgentSession(),
		Hidden: p.GetHidden(), Recorder: p.GetRecorder(), Agent: p.GetAgent(),
	}
	for _, source := range p.GetCanPublishSources() {
		g.CanPublishSources = append(g.CanPublishSources, strings.ToLower(source.String()))
	}
	return g
}
