package rtc

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// Encoder is a WHIP client with a join token. It is admitted like any other client, but has no websocket.
type Encoder struct {
	handler *Handler
	join    *join
}

// EncoderJoin is one join of an Encoder.
type EncoderJoin struct {
	Peer    string
	Profile livekit.Profile
	Ticket  admit.Ticket
}

// ReadEncoder verifies the token of a request. It also returns an Encoder with an error, for the log.
func (h *Handler) ReadEncoder(r *http.Request) (*Encoder, error) {
	j, err := readToken(h.Keys, r)
	if err == nil {
		j.request = &lkpb.JoinRequest{ClientInfo: &lkpb.ClientInfo{}}
		j.details = room.NewClientDetails(r.UserAgent(), j.claims.SignedAttributes())
		err = j.readClaims()
	}
	h.logWarnings(j)
	return &Encoder{handler: h, join: j}, err
}

// RoomID is that of the token's room, which may not exist.
func (e *Encoder) RoomID() room.ID { return e.join.room }

// Details are those of its report.
func (e *Encoder) Details() room.ClientDetails { return e.join.details }

// Identity is the token's.
func (e *Encoder) Identity() string { return e.join.claims.Subject }

// Track describes the encoder's "audio" or "video" as livekit-server does. It refuses one that the token does not allow.
func (e *Encoder) Track(kind string) (*lkpb.TrackInfo, error) {
	info := &lkpb.TrackInfo{Type: lkpb.TrackType_VIDEO, Source: lkpb.TrackSource_CAMERA}
	if kind == "audio" {
		info = &lkpb.TrackInfo{Type: lkpb.TrackType_AUDIO, Source: lkpb.TrackSource_MICROPHONE, DisableDtx: true}
	}
	source := strings.ToLower(info.Source.String())
	info.Name = "synthesized-" + source

	var err error
	switch may := e.join.claims.Video.Permission(); {
	case !may.CanPublish:
		err = errors.New("the token lacks the grant canPublish")
	case may.Hidden:
		err = errors.New("the token has the grant hidden, and a hidden participant cannot publish")
	case !livekit.MayPublish(may, info.Source):
		err = fmt.Errorf("the offer has %s, but the token's canPublishSources lack %s", kind, source)
	default:
		return info, nil
	}
	return nil, refusal{http.StatusForbidden, fmt.Errorf("permissions denied: %w", err)}
}

// Admit creates the room and the peer as needed. The ticket replaces any client with the identity.
func (e *Encoder) Admit(ctx context.Context) (EncoderJoin, error) {
	var peer room.Peer
	err := outlastPause(ctx, func(ctx context.Context) (err error) {
		peer, err = e.handler.Admission.admit(ctx, e.join)
		return err
	})
	if err != nil {
		return EncoderJoin{}, err
	}

	p, may := e.join.profile, e.join.claims.Video.Permission()
	p.SID, p.JoinedAtMs = livekit.NewParticipantSID(peer.ID), time.Now().UnixMilli()
	p.Permission = livekit.Permission(livekit.Permissions(may), livekit.Further(may), may.Hidden)
	p.Hosted, p.Fixed = true, true
	return EncoderJoin{Peer: peer.ID, Profile: p, Ticket: admit.Ticket{Replace: true}}, nil
}

// Find returns the peer of the token's identity, if a sid is one of that peer. It changes nothing.
func (e *Encoder) Find(ctx context.Context, sid string) (string, error) {
	peer, err := e.handler.Admission.find(ctx, e.join)
	if errors.Is(err, room.ErrPeerNotFound) || (err == nil && !livekit.IsSIDOf(peer.ID, sid)) {
		return "", refusal{http.StatusNotFound, errors.New("participant does not exist")}
	}
	return peer.ID, err
}

// Key is the name of the key that has signed the token.
func (e *Encoder) Key() string { return e.join.claims.Caller.Key }

// Refusal is the response to an error of the other methods, or of the peer's join.
func (e *Encoder) Refusal(r *http.Request, err error) (status int, text string) {
	status, text = describe(err)
	if errors.Is(err, room.ErrPeerLimit) { // as on livekit-server; only its SDKs need a status below 500
		status = http.StatusServiceUnavailable
	}
	e.handler.auditRefusal(r, e.join, status)
	return status, text
}
