package diagnostics

import (
	"github.com/fjord-media/fjord/internal/wire/overview"
	"github.com/fjord-media/fjord/sfu"
)

// trunks are those of this node; none when rooms don't span.
func (s *Reporter) trunks() (list []overview.Trunk) {
	status, _ := s.in.Cluster().Spanning()
	for _, t := range status.Trunks {
		list = append(list, overview.Trunk{
			From: s.name(), To: t.Node, State: TrunkState(t), Reason: t.Reason, Blocked: t.Blocked, RoundTrip: t.RoundTrip.Seconds(), Sending: t.Sending,
			PacketsSent: t.Sent.Packets, BytesSent: t.Sent.Bytes,
		})
	}
	return list
}

// TrunkState is overview.LinkUp or overview.LinkDown.
func TrunkState(t sfu.TrunkStatus) string {
	if t.Up {
		return overview.LinkUp
	}
	return overview.LinkDown
}
