package diagnostics

import (
	"context"

	"github.com/fjord-media/fjord/internal/wire/overview"
)

// cordonProblems reports a file of cordons that this node cannot read or write.
func cordonProblems(_ context.Context, s *Reporter) []overview.Problem {
	err := s.in.Cluster().CordonFileError()
	if err == nil {
		return nil
	}
	return []overview.Problem{{
		Severity: overview.SeverityWarning, Kind: overview.KindCordon,
		Text: "Cordons survive a restart only if another Fjord node is running: " + err.Error() + ".",
		Fix:  "Make the folder writable or delete the file, and repeat the last cordon command.",
	}}
}
