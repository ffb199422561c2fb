package sockets

import (
	"google.golang.org/protobuf/encoding/protowire"

	pb "github.com/fjord-media/fjord/proto"
)

// cloudMediaEvent is the field of PeerMessage in which Fishjam Cloud's clients send protobuf media events.
const cloudMediaEvent = 5

func isCloudMediaEvent(m *pb.PeerMessage) bool {
	field, _, _ := protowire.ConsumeTag(m.ProtoReflect().GetUnknown())
	return field == cloudMediaEvent
}

// refuseCloudClient closes with a reason that these clients report as a join error, without a retry.
func (p *peerSession) refuseCloudClient() bool {
	p.log.Warn("peer refused: the @fishjam-cloud clients are not supported; use @fjord-media/client, " +
		"@fishjam-dev/ts-client 0.5 or @jellyfish-dev/ts-client-sdk 0.2 to 0.4")
	return p.refuse(closeNormal, "invalid sdk version")
}
