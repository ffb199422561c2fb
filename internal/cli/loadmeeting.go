package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/fjord-media/fjord/internal/cli/loadtest"
)

// runLargeMeeting is fjord loadtest --large-meeting. Status 0: the server has carried every step.
func runLargeMeeting(ctx context.Context, c call, args loadArgs, server *loadtest.Fjord) int {
	table := &loadtest.MeetingTable{Out: c.stdout}
	if args.json {
		table.Out = c.stderr
	}
	steps, err := loadtest.RunMeeting(ctx, server, args.chosenLoad(), table.Show)
	end, cancel := context.WithTimeout(context.Background(), toolTimeout)
	defer cancel()
	server.Close(end)
	if args.json && len(steps) > 0 && printJSON(c.stdout, steps) != exitOK {
		return exitFailure
	}
	if err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord loadtest:", err)
	}
	overloaded := slices.ContainsFunc(steps, func(s loadtest.MeetingStep) bool { return s.Overloaded && s.CutOff == 0 })
	if overloaded {
		_, _ = fmt.Fprintln(c.stderr, `"overloaded" means that packets were lost or late. The server, this machine or the network may be the cause.`)
	}
	if err != nil || overloaded {
		return exitFailure
	}
	return exitOK
}

// fixedByLargeMeeting reports whether a flag is set that the scenario would ignore.
func (a *loadArgs) fixedByLargeMeeting() bool {
	l := a.load
	return l.Rooms > 1 || l.Publishers > 1 || l.Meeting || l.Video != usualLoad().Video || !l.Audio || l.Simulcast || l.FrameRate > 0 || l.Loss > 0 || a.plot != ""
}
