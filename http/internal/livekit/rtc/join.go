package rtc

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/fjord-media/fjord/http/internal/access"
	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// maxCapabilities bounds a list that every other participant receives.
const maxCapabilities = 64

// join is what a client asks for, in its token and its query.
type join struct {
	claims        auth.Claims
	request       *lkpb.JoinRequest
	oneConnection bool
	addr          netip.Addr // see room.Client
	details       room.ClientDetails

	room    room.ID
	create  *lkpb.CreateRoomRequest
	peer    room.PeerConfig
	profile livekit.Profile // without a sid

	// badConfig is why the token cannot create its room. An existing room does not use the configuration.
	badConfig error
	warnings  []string // about the configuration
	// turnedBack is the refusal of the room that a move was to take the client to.
	turnedBack string
}

// roomName is for the log. It is empty if the name is the id, or invalid.
func (j *join) roomName() slog.Attr {
	if string(j.room) == j.claims.Video.Room || rooms.CheckName(j.claims.Video.Room) != nil {
		return slog.Attr{}
	}
	return room.NameAttr(j.claims.Video.Room)
}

// readToken also returns a join with an error, for the log.
func readToken(keys auth.Keys, r *http.Request) (j *join, err error) {
	j = &join{addr: access.ClientAddr(r)}
	if j.claims, err = keys.FromRequest(r); err != nil {
		return j, refusal{auth.StatusOf(err), err}
	}
	if j.claims.Caller.ReadOnly {
		return j, refusal{http.StatusForbidden, auth.ErrReadOnly}
	}
	if !j.claims.Video.RoomJoin || j.claims.Video.Room == "" {
		return j, refusal{http.StatusUnauthorized, errors.New("permissions denied: the token needs the grants roomJoin and room")}
	}
	return j, nil
}

// readJoin also returns a join with an error, for the log.
func readJoin(keys auth.Keys, r *http.Request) (j *join, err error) {
	if j, err = readToken(keys, r); err != nil {
		return j, err
	}
	q := r.URL.Query()
	if j.oneConnection = q.Has("join_request"); !j.oneConnection && strings.Contains(r.URL.Path, "/v1") {
		return j, refusal{http.StatusBadRequest, errors.New("join_request is required")}
	}
	if j.request, err = readQuery(q); err != nil {
		return j, refusal{http.StatusBadRequest, err}
	}
	j.details = room.NewClientDetails(describeClient(j.request.ClientInfo, r.UserAgent()), j.claims.SignedAttributes())
	completeClient(j.request.ClientInfo, r.UserAgent())
	if q.Get("publish") != "" { // as an ordinary join, it would replace the participant's main connection
		return j, refusal{http.StatusBadRequest, errors.New("the parameter publish is not supported: use a token with another identity")}
	}
	if !j.request.Reconnect && !j.claims.Video.CanUpdateOwnMetadata && (j.request.Metadata != "" || len(j.request.ParticipantAttributes) > 0) {
		return j, refusal{http.StatusUnauthorized, errors.New("permissions denied: metadata and attributes need the grant canUpdateOwnMetadata")}
	}
	return j, j.readClaims()
}

// readClaims needs j.request.
func (j *join) readClaims() error {
	if err := cmp.Or(j.claims.CheckSpelling(), j.readRoom(), j.readPeer(), j.readProfile()); err != nil {
		return refusal{http.StatusBadRequest, err}
	}
	return nil
}

func (j *join) readRoom() error {
	c, warnings, err := j.claims.RoomConfiguration()
	j.room, j.create = j.claims.RoomID(j.claims.Video.Room), &lkpb.CreateRoomRequest{
		Name: j.claims.Video.Room, EmptyTimeout: c.GetEmptyTimeout(), DepartureTimeout: c.GetDepartureTimeout(), MaxParticipants: c.GetMaxParticipants(),
		Metadata: c.GetMetadata(), Agents: c.GetAgents(), Egress: c.GetEgress(),
	}
	j.warnings, j.badConfig = warnings, cmp.Or(err, rooms.CheckMetadata(c.GetMetadata()), rooms.CheckAgents(c.GetAgents()...))
	return cmp.Or(rooms.CheckName(j.create.Name), j.claims.CheckSecrets())
}

func (j *join) readPeer() error {
	kind, may := cmp.Or(strings.ToLower(j.claims.Kind), "standard"), livekit.Permissions(j.claims.Video.Permission())
	identity, err := room.ReadIdentity(j.claims.Subject, livekit.VerifiedAttributes(kind, j.claims.Video.Permission()))
	if err != nil {
		return err
	}
	identity.Hidden = j.claims.Video.Hidden
	j.peer = room.PeerConfig{
		Type: room.PeerWebRTC, EnableSimulcast: true, Identity: identity, Issued: issued(j.claims),
		Invited: true, // no backend request would delete the peer
		Step:    admit.Connect,
		Life:    j.claims.Refresh.Job.Life,
		Entry: admit.Entry{
			Overrides: true, Exempt: kind == "agent", Name: j.claims.Name,
			Grants: livekit.Further(j.claims.Video.Permission()), Signed: j.claims.Refresh.First, Undated: undated(j.claims),
		},
		Permissions: room.Permissions{
			PublishAudio: &may.PublishAudio, PublishVideo: &may.PublishVideo, PublishScreen: &may.PublishScreen,
			Subscribe: &may.Subscribe, SendMessages: &may.SendMessages,
		},
	}
	return nil
}

// issued is the latest time at which a token can have been signed, in Unix milliseconds, so that a
// new one is never taken for revoked.
func issued(c auth.Claims) int64 {
	at := cmp.Or(c.SignedAt(), time.Now())
	return cmp.Or(c.Refresh.Issued, admit.EndOfSecond(at.UnixMilli()))
}

// undated is admit.Entry.Undated.
func undated(c auth.Claims) int64 {
	if !c.SignedAt().IsZero() || c.ExpiresAt == nil {
		return c.Refresh.Undated
	}
	return c.ExpiresAt.Unix()
}

func (j *join) readProfile() (err error) {
	if len(j.request.ClientInfo.Capabilities) > maxCapabilities {
		return fmt.Errorf("a client may have %d capabilities", maxCapabilities)
	}
	own := j.request.ParticipantAttributes
	maps.DeleteFunc(own, func(_, value string) bool { return value == "" }) // a join deletes none of the token's
	signed := livekit.Profile{
		Name: j.claims.Name, GivenName: j.claims.Refresh.GivenName,
		Metadata: j.claims.Metadata, Attributes: j.claims.Attributes, KindDetails: j.claims.Details(),
		Overwritten: roomattr.Changes(j.claims.Attributes, j.claims.SignedAttributes()),
	}
	j.profile, err = signed.WithOwn("", j.request.Metadata, own)
	j.request.Metadata, j.request.ParticipantAttributes = "", nil
	return err
}
