package agent

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	pb "github.com/fjord-media/fjord/proto"
	"github.com/fjord-media/fjord/sfu"
	"github.com/fjord-media/fjord/sfu/signal"
)

// Limits of one agent.
const (
	maxTracks  = 8
	maxRemoved = 64  // removed tracks whose late requests are ignored
	maxTrackID = 255 // bytes
)

// Close codes of RFC 6455.
const (
	closeInvalid = 1007
	closePolicy  = 1008
)

// captureImageField is the field of AgentRequest with which Fishjam's SDKs request a video frame.
const captureImageField = 6

// errNoImages leaves the agent connected: its SDK fails the one request after a timeout.
var errNoImages = errors.New("captureImage is not supported")

// RequestError ends an agent's websocket, because the protocol has no message for errors.
type RequestError struct {
	Code   int
	Reason string
}

func (e *RequestError) Error() string { return e.Reason }

func invalid(format string, args ...any) error {
	return &RequestError{closeInvalid, fmt.Sprintf(format, args...)}
}

// Receive takes an AgentRequest. It never waits for playback, so an interrupt takes effect at once.
// Errors: *RequestError, errNoImages, sfu.ErrClosed.
func (a *Agent) Receive(message []byte) error {
	var request pb.AgentRequest
	if proto.Unmarshal(message, &request) != nil {
		return invalid("invalid message: not an AgentRequest")
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	switch r := request.GetContent().(type) {
	case *pb.AgentRequest_AddTrack_:
		return a.addTrack(r.AddTrack)
	case *pb.AgentRequest_TrackData_:
		return a.withPlayer("trackData", r.TrackData.GetTrackId(), func(p *player) error { return p.enqueue(r.TrackData.GetData()) })
	case *pb.AgentRequest_InterruptTrack_:
		return a.withPlayer("interruptTrack", r.InterruptTrack.GetTrackId(), func(p *player) error { p.interrupt(); return nil })
	case *pb.AgentRequest_RemoveTrack_:
		return a.withPlayer("removeTrack", r.RemoveTrack.GetTrackId(), func(p *player) error {
			delete(a.players, p.info.ID)
			p.close()
			a.removed = append(a.removed[max(0, len(a.removed)+1-maxRemoved):], p.info.ID)
			return nil
		})
	case *pb.AgentRequest_Caption_:
		return a.sendCaption(r.Caption)
	case *pb.AgentRequest_AuthRequest_:
		return invalid("authRequest: already authenticated")
	}
	field, _, _ := protowire.ConsumeTag(request.ProtoReflect().GetUnknown())
	if field == captureImageField {
		return errNoImages
	}
	return invalid("unsupported request: expected addTrack, trackData, interruptTrack, removeTrack or caption")
}

// sendCaption keeps an agent that is too fast, because a busy room can cause that.
func (a *Agent) sendCaption(r *pb.AgentRequest_Caption) error {
	m := a.member.Load()
	if m == nil {
		return sfu.ErrClosed
	}

	err := m.SendCaption(sfu.Caption{Speaker: cmp.Or(r.GetPeerId(), a.options.ID), Track: r.GetTrackId(), ID: r.GetId(), Text: r.GetText(), Final: r.GetFinal()})
	switch {
	case errors.Is(err, sfu.ErrCaptionSize):
		return invalid("caption: %v", err)
	case errors.Is(err, sfu.ErrCaptionRate):
		if ending, ok := a.complaints.Take(); ok {
			a.options.Logger.Warn("caption dropped"+ending, "reason", err)
		}
		return nil
	}
	return err
}

func (a *Agent) withPlayer(request, id string, do func(*player) error) error {
	p := a.players[id]
	if p == nil && slices.Contains(a.removed, id) {
		a.options.Logger.Debug("request for a removed track ignored", "request", request, "track_id", id)
		return nil
	}
	if p == nil {
		return invalid("%s: unknown track %.64q", request, id)
	}
	return do(p)
}

func (a *Agent) addTrack(r *pb.AgentRequest_AddTrack) error {
	info, err := readTrack(r.GetTrack())
	m := a.member.Load()
	switch {
	case err != nil:
		return err
	case m == nil:
		return sfu.ErrClosed
	case a.players[info.ID] != nil:
		return invalid("addTrack: track %.64q exists already", info.ID)
	case len(a.players) >= maxTracks:
		return &RequestError{closePolicy, fmt.Sprintf("addTrack: an agent may have at most %d tracks", maxTracks)}
	}
	queue, err := newQueue(r.GetCodecParams())
	if err != nil {
		return err
	}
	p := newPlayer(info, queue, &a.budget, &a.audience, a.reportPlayback)
	if err := p.enforce(m, a.rules); err != nil {
		return err
	}
	a.players[info.ID] = p
	if !a.start("player", p.play) {
		p.stop()
	}
	return nil
}

func readTrack(t *pb.ServerMessage_Track) (info sfu.TrackInfo, err error) {
	if t.GetId() == "" || len(t.GetId()) > maxTrackID {
		return info, invalid("addTrack: the track's id must have 1 to %d bytes", maxTrackID)
	}
	if t.GetType() != pb.ServerMessage_TRACK_TYPE_AUDIO {
		return info, invalid("addTrack: the track's type must be audio")
	}
	metadata, err := signal.ReadMetadata([]byte(t.GetMetadata()))
	if err != nil {
		return info, invalid("addTrack: %v", err)
	}
	return sfu.TrackInfo{ID: t.GetId(), Kind: sfu.Audio, Codec: "opus", Source: "microphone", Metadata: metadata}, nil
}
