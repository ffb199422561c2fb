package diagnostics

import (
	"context"
	"fmt"
	"strings"

	"github.com/fjord-media/fjord/internal/wire/mediaload"
	"github.com/fjord-media/fjord/internal/wire/overview"
	"github.com/fjord-media/fjord/sfu/transport"
)

// bufferProblems reports small kernel buffers of the media port. A development server serves only its
// own machine, so it has no such problem.
func bufferProblems(_ context.Context, s *Reporter) []overview.Problem {
	if s.in.Monitor == nil || !s.in.Config.WebRTC.Used || s.in.Config.Development {
		return nil
	}
	return smallBuffers(s.name(), s.in.Monitor.Load.Counters())
}

// smallBuffers names only the limits that are too low, so that its command never lowers the other.
func smallBuffers(node string, granted mediaload.Counters) []overview.Problem {
	var sizes, settings []string
	check := func(direction, setting string, size int) {
		if size > 0 && size < transport.WantedBuffer {
			sizes = append(sizes, fmt.Sprintf("%d KiB to %s", size>>10, direction))
			settings = append(settings, fmt.Sprintf("%s=%d", setting, transport.WantedBuffer))
		}
	}
	check("receive", "net.core.rmem_max", granted.ReceiveBuffer)
	check("send", "net.core.wmem_max", granted.SendBuffer)
	if sizes == nil {
		return nil
	}
	if node == "" {
		node = "this standalone node"
	}
	return []overview.Problem{{
		Severity: overview.SeverityWarning, Kind: overview.KindSocketBuffers,
		Text: fmt.Sprintf("The UDP buffers of %s are small (%s), so it loses more packets under load.", node, strings.Join(sizes, ", ")),
		Fix:  fmt.Sprintf("Run `sysctl -w %s` on its host, outside any container, and restart the node. A file in /etc/sysctl.d makes that permanent.", strings.Join(settings, " ")),
	}}
}
