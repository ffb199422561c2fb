package agent

import (
	"encoding/json"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/wire/agentwire"
	pb "github.com/fjord-media/fjord/proto"
	"github.com/fjord-media/fjord/sfu"
)

// progress follows the utterances of one track.
type progress struct {
	track    string
	send     func(*pb.AgentResponse_Playback)
	speaking bool
	played   time.Duration // of this utterance
	offset   uint64        // bytes of TrackData that were played or dropped
	received uint64
}

// advance counts a frame that has left the queue.
func (p *progress) advance(f frame) {
	if !p.speaking && f.audio > 0 {
		p.speaking = true
		p.report(pb.AgentResponse_Playback_STATE_STARTED, 0)
	}
	p.played += f.audio
	p.offset += uint64(f.bytes)
}

// finish ends the utterance, if there is one.
func (p *progress) finish() {
	if p.speaking {
		p.report(pb.AgentResponse_Playback_STATE_FINISHED, 0)
		p.speaking, p.played = false, 0
	}
}

// drop reports even without an utterance, because the agent may wait for the response.
func (p *progress) drop(state pb.AgentResponse_Playback_State, dropped time.Duration) {
	p.report(state, dropped)
	p.speaking, p.played, p.offset = false, 0, p.received
}

func (p *progress) report(state pb.AgentResponse_Playback_State, dropped time.Duration) {
	p.send(&pb.AgentResponse_Playback{
		TrackId: p.track, State: state, PlayedMs: uint32(p.played.Milliseconds()), DroppedMs: uint32(dropped.Milliseconds()), Offset: p.offset,
	})
}

func (a *Agent) reportPlayback(p *pb.AgentResponse_Playback) {
	dialect := a.options.Dialect
	if agentwire.Playback.In(dialect) || agentwire.Moves.In(dialect) && p.GetState() == pb.AgentResponse_Playback_STATE_CLOSED {
		a.respond(&pb.AgentResponse{Content: &pb.AgentResponse_Playback_{Playback: p}})
	}
}

func (a *Agent) reportParticipant(state pb.AgentResponse_Participant_State, e sfu.EndpointInfo) {
	if e.ID == a.options.ID || !agentwire.Participants.In(a.options.Dialect) {
		return
	}
	p := &pb.AgentResponse_Participant{PeerId: e.ID, State: state, Type: string(e.Type), Identity: e.Identity.Subject, Attributes: string(e.Identity.Attributes)}
	if e.Identity.Agent {
		p.Type = "agent"
	}
	if e.Metadata != nil {
		text, _ := json.Marshal(e.Metadata) // they came as JSON
		p.Metadata = strings.ToValidUTF8(string(text), "?")
	}
	a.respond(&pb.AgentResponse{Content: &pb.AgentResponse_Participant_{Participant: p}})
}

func (a *Agent) respond(r *pb.AgentResponse) {
	message, err := proto.Marshal(r)
	if err != nil {
		a.options.Logger.Warn("message to an agent dropped", "error", err)
		return
	}
	a.send(message)
}
