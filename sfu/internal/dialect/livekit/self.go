package livekit

import (
	"bytes"
	"cmp"
	"time"

	"github.com/fjord-media/fjord/internal/rules/grant"
	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
)

// maxCapabilities is far above the number that the protocol defines.
const maxCapabilities = 32

// self is the client's own participant.
type self struct {
	call *call
	// The client has not been sent its last change, or a token with it. See confirm.
	staleInfo, staleToken bool

	Profile     lk.Profile
	Permissions dialect.Permissions
	// Further begin as those of the token, and then follow the room's record.
	Further  grant.Set
	Identity dialect.Identity
}

func (s *self) begin(h lk.Hello, request *lkpb.JoinRequest) {
	client := request.GetClientInfo()
	s.Profile, s.Further = h.Profile, lk.Further(h.Permission)
	s.Profile.Connecting = true
	s.Profile.JoinedAtMs, s.Profile.ClientProtocol = time.Now().UnixMilli(), client.GetClientProtocol()
	s.Profile.Permission = lk.Permission(lk.Permissions(h.Permission), s.Further, h.Permission.GetHidden())
	s.Profile.Capabilities = client.GetCapabilities()[:min(len(client.GetCapabilities()), maxCapabilities)]
}

func (s *self) endpoint() lk.Endpoint { return lk.Endpoint{ID: s.call.socket.id, Identity: s.Identity} }

func (s *self) describe() *lkpb.ParticipantInfo {
	info := s.endpoint().Describe(s.Profile)
	lk.SetTracks(info, s.call.publications.describe())
	if info.Version = s.call.roster.nextVersion(); !s.call.joined {
		info.State = lkpb.ParticipantInfo_JOINING
	}
	return info
}

func (s *self) tell() {
	info := s.describe()
	if info.IsPublisher && !s.Profile.Published {
		s.Profile.Published = true
		s.commit()
	}
	s.call.roster.tell(info)
}

// activate follows a DTLS handshake on either connection.
func (s *self) activate() {
	if s.Profile.Connecting {
		s.Profile.Connecting, s.Profile.Published = false, len(s.call.publications.describe()) > 0
		s.commit()
		s.tell()
	}
}

// end records the reason in the profile, which webhooks read. The first one counts.
func (s *self) end(reason lkpb.DisconnectReason) {
	if s.Profile.Ended == lkpb.DisconnectReason_UNKNOWN_REASON {
		s.Profile.Ended = reason
		s.commit()
	}
}

// leave takes the client's own, or the handler's for a move to another room. The handler then disconnects the peer.
func (s *self) leave(r *lkpb.LeaveRequest) {
	if lk.PassesOn(r) || r.GetReason() == lkpb.DisconnectReason_MIGRATION {
		s.call.socket.peer.SetLeaveReason(lk.LeaveReason(r.Reason))
		s.end(r.Reason)
	}
}

func (s *self) refreshToken() {
	if s.call.joined {
		s.call.socket.tellEncoded(lk.EncodeProfile(s.Profile))
	}
}

func (s *self) setIdentity(id dialect.Identity) {
	if id != s.Identity {
		s.Identity = id
		s.impose(s.Profile)
	}
}

func (s *self) setPermissions(p dialect.Permissions, further grant.Set) {
	s.Permissions, s.Further = p, cmp.Or(further, s.Further)
	s.impose(s.Profile)
}

// command takes UpdateParticipant of the backend.
func (s *self) command(c lk.Command) {
	r := c.Update
	profile, err := s.Profile.With(r.Name, r.Metadata, r.Attributes)
	if err != nil {
		s.call.socket.log.Warn("the backend's update of a participant is refused", "error", err)
		profile = s.Profile
	}
	if !bytes.Equal(profile.Encode(), s.Profile.Encode()) {
		profile.Change = c.Change
	}
	s.impose(profile)
}

// impose puts a decision of the backend in force.
func (s *self) impose(profile lk.Profile) {
	profile.Permission = lk.Permission(s.Permissions, s.Further, s.Identity.Hidden)
	changed := !bytes.Equal(profile.Encode(), s.Profile.Encode())
	s.Profile = profile
	s.call.data.setSender(s.endpoint().Describe(profile))
	s.call.roster.Recording.announce()
	if changed {
		s.Profile.Version++
		s.call.session.ImposeMetadata(s.Profile.Encode())
		s.call.publications.enforce()
		s.tell()
		s.refreshToken()
	}
}

func (s *self) commit() {
	s.Profile.Version++
	s.share()
}

func (s *self) share() {
	_ = s.call.session.SetMetadata(s.Profile.Encode()) // it refuses only an error
}

// request takes the client's own update.
func (s *self) request(r *lkpb.UpdateParticipantMetadata) {
	response := &lkpb.RequestResponse{RequestId: r.RequestId}
	defer s.call.session.WhenAnnounced(func() { s.call.respond(response) })
	if !s.Profile.Permission.GetCanUpdateMetadata() {
		response.Reason, response.Message = lkpb.RequestResponse_NOT_ALLOWED, "the token lacks the grant canUpdateOwnMetadata"
		return
	}
	profile, err := s.Profile.WithOwn(r.Name, r.Metadata, r.Attributes)
	if err != nil {
		response.Reason, response.Message = lkpb.RequestResponse_LIMIT_EXCEEDED, err.Error()
		return
	}
	s.Profile, s.staleToken = profile, true
	s.commit()
	s.confirm()
}

// confirm sends the client its own change when the others get it. That is its whole state, however
// small the request was, so the changes that wait for its budget share one update.
func (s *self) confirm() {
	s.staleInfo = true
	s.call.session.WhenAnnounced(func() {
		if s.staleInfo {
			s.tell()
		}
		if s.staleToken {
			s.refreshToken()
		}
		s.staleInfo, s.staleToken = false, false
	})
}
