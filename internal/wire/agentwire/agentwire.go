// Package agentwire has the parts of the agent protocol that websockets, media and the cluster share.
package agentwire

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	pb "github.com/fjord-media/fjord/proto"
)

// Topic is a group of messages that an agent gets only on request, because Fishjam's SDK logs an
// error for each message that it does not know.
type Topic string

// The topics of an AuthRequest.
const (
	Moves        Topic = "moves"
	Playback     Topic = "playback"
	Participants Topic = "participants"
)

// Dialect lists the requested topics, as the room.Client.Dialect that nodes pass to each other.
func Dialect(r *pb.AgentRequest_AuthRequest) string {
	var topics []string
	for topic, wanted := range map[Topic]bool{Moves: r.GetMoves(), Playback: r.GetPlayback(), Participants: r.GetParticipants()} {
		if wanted {
			topics = append(topics, string(topic))
		}
	}
	slices.Sort(topics)
	return strings.Join(topics, ",")
}

// In reports whether a Dialect has the topic.
func (t Topic) In(dialect string) bool {
	return slices.Contains(strings.Split(dialect, ","), string(t))
}

// MoveWarning is the message that asks an agent to connect to another node.
func MoveWarning(address string) []byte {
	warning := &pb.AgentResponse_MoveWarning{Address: address}
	message, _ := proto.Marshal(&pb.AgentResponse{Content: &pb.AgentResponse_MoveWarning_{MoveWarning: warning}}) // the address came as JSON
	return message
}
