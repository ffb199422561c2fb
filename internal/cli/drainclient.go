package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"syscall"
	"time"

	urfave "github.com/urfave/cli/v3"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/server/drain"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// drainPause is the pause between two looks at what the server has left.
const drainPause = 500 * time.Millisecond

// drainArgs are the flags of fjord drain.
type drainArgs struct {
	undo, wait, stay, move bool
	timeout                time.Duration // < 0: FJ_DRAIN_TIMEOUT
	node                   string        // "": whichever responds

	remove, copy, discard bool
	copyTo                string
}

func drainCommand() command {
	d := drainArgs{timeout: -1}
	return command{
		name: "drain", args: "[flags]", summary: "make the server on this machine refuse new rooms, and exit after the last call, component and upload",
		uses: localAPIVariables("FJ_DRAIN_TIMEOUT", "FJ_PEER_HOST"), run: func(c call) int { return runDrain(c, d) },
		flags: []urfave.Flag{
			switchFlag("wait", "show the remaining rooms and peers, and return when the server has exited (with --stay: when no room is left)", &d.wait),
			switchFlag("move", "move calls to other nodes without interrupting them (spanning rooms and Fjord's client)", &d.move),
			switchFlag("stay", "keep the server up after the last room, for platforms that restart a process when it exits", &d.stay),
			valueFlag("timeout", "time", "end the remaining rooms after this time (default FJ_DRAIN_TIMEOUT; 0: no limit)", func(value string) (err error) {
				if d.timeout, err = durationOrSeconds(value); err != nil || d.timeout < 0 {
					return errors.New("want a time such as 10m")
				}
				return nil
			}),
			switchFlag("remove", "take the server out of the cluster for good: move its calls, wait, and refuse to end it while only it has some data", &d.remove),
			switchFlag("copy", "with --remove: copy its recordings and stored streams to other nodes", &d.copy),
			nameFlag("copy-to", "node", "with --remove: copy them to this node", &d.copyTo, "fjord@192.0.2.1"),
			switchFlag("discard", "with --remove: give up what is not copied", &d.discard),
			switchFlag("undo", "take new rooms again", &d.undo),
			nameFlag("node", "node", "do nothing unless the server is this node", &d.node, "fjord@192.0.2.1"),
		},
	}
}

// runDrain has the server of this machine take no more rooms, and end when the
// last one has or stay up without rooms.
func runDrain(c call, d drainArgs) int {
	if len(c.args) > 0 {
		return unexpectedArgument(c, "drain")
	}
	if d.remove && d.undo || !d.remove && (d.copy || d.discard || d.copyTo != "") {
		_, _ = fmt.Fprintln(c.stderr, "Usage: fjord drain --remove [--copy | --copy-to=NODE] [--discard] [--stay] [--timeout=TIME]")
		return exitUsage
	}
	cfg, _, ok := load(c)
	if !ok {
		return exitFailure
	}
	if (d.wait || d.remove) && !d.stay && !d.undo && endsWithServer(c.sys) {
		_, _ = fmt.Fprintln(c.stdout, "This command runs in the server's container, which ends with the server and can kill it (status 137). "+
			"To wait reliably, add --stay, and then stop the container.")
	}
	if err := d.ask(cfg, c.stdout); err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord drain:", err)
		return exitFailure
	}
	return exitOK
}

// endsWithServer reports whether this command was started in a running container of Fjord: one of its
// image, or one whose process 1 is this program.
func endsWithServer(sys config.System) bool {
	_, image := sys.LookupEnv("FJORD_DEFAULT_IP")
	first, _ := os.Stat("/proc/1/exe") // nil if it is another user's
	self, _ := os.Stat("/proc/self/exe")
	return os.Getpid() != 1 && (image || os.SameFile(first, self))
}

func (d drainArgs) ask(cfg config.Config, out io.Writer) error {
	ctx, cancel := context.WithTimeout(context.Background(), toolTimeout)
	defer cancel()
	if err := d.checkNode(ctx, cfg); err != nil {
		return err
	}

	if d.undo {
		_, err := askServer(ctx, cfg, http.MethodDelete, "/drain", nil, http.StatusNoContent)
		if err == nil {
			_, _ = fmt.Fprintln(out, "The server takes new rooms again.")
		}
		return err
	}
	limit := d.timeout
	if limit < 0 {
		limit = cfg.DrainTimeout
	}
	seconds := (limit + time.Second - 1) / time.Second
	request := map[string]any{"timeout": int64(seconds), "stay": d.stay}
	if d.move {
		request["move"] = true
	}
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	before, err := askCluster(ctx, cfg) // a server without rooms ends before it could answer this
	if err != nil {
		return err
	}
	if d.move = d.move || d.remove && before.Trunks != nil; d.move && cfg.PeerHost == "" {
		if err := checkMoveAddresses(ctx, before); err != nil {
			return err
		}
	}
	if d.remove {
		return d.removeServer(cfg, out, before, request)
	}
	if before.Members > 1 || d.move && before.Trunks != nil {
		warnOfUnshared(cfg, out)
	}
	var end *serverEnd
	if d.wait {
		end = watchEnd(cfg)
		defer end.stop()
	}
	ctx, cancel = context.WithTimeout(context.Background(), toolTimeout) // the list may have used up the first one
	defer cancel()
	if _, err = askServer(ctx, cfg, http.MethodPost, "/drain", body, http.StatusAccepted); err != nil {
		var refusal struct{ Errors string }
		if refused, ok := errors.AsType[*statusError](err); ok && d.move && json.Unmarshal(refused.body, &refusal) == nil && refusal.Errors != "" {
			return fmt.Errorf("the server does not drain: %s", refusal.Errors)
		}
		return err
	}
	if before.Trunks != nil { // a spanning node counts the calls that pass through it only while it drains
		if draining, err := askCluster(ctx, cfg); err == nil {
			before = draining
		}
	}
	_, _ = fmt.Fprintln(out, d.begun(before, seconds*time.Second)+waitsFor(before))
	if d.move && before.Usage.Rooms > 0 {
		printErrors(ctx, cfg, out)
	}
	if d.wait {
		return d.await(cfg, out, before, end)
	}
	return nil
}

// checkNode matters on a machine with several nodes, where the settings decide which one responds.
func (d drainArgs) checkNode(ctx context.Context, cfg config.Config) error {
	if d.node == "" {
		return nil
	}

	r, err := askCluster(ctx, cfg)
	if err != nil || r.Node == d.node {
		return err
	}
	return fmt.Errorf("nothing has changed: the server on port %d is %s, not %s. Run this on that node's machine, with its --port or --env-file",
		cfg.Port, cmp.Or(r.Node, "in no cluster"), d.node)
}

// printErrors shows the cluster's errors and different settings, which can keep calls from moving.
func printErrors(ctx context.Context, cfg config.Config, out io.Writer) {
	view, _ := askView(ctx, cfg)
	view.Problems = slices.DeleteFunc(view.Problems, func(p overview.Problem) bool {
		return p.Severity != overview.SeverityError && p.Setting == "" || p.Kind == overview.KindExampleSecret
	})
	if len(view.Problems) > 0 {
		_, _ = fmt.Fprintln(out, "The drain continues, but these problems may keep calls from moving:")
	}
	printProblems(call{stdout: out}, view)
}

// begun says what follows from a drain of a server that has so many rooms.
func (d drainArgs) begun(r httpapi.ClusterReport, limit time.Duration) string {
	then := "The server ends"
	if d.stay {
		then = "The server stays up"
	}
	switch {
	case r.Usage.Rooms == 0 && d.stay:
		return "Drained: no rooms left. " + then + "."
	case r.Usage.Rooms == 0:
		return "No rooms left. " + then + " now."
	}
	text := fmt.Sprintf("Draining: %s. %s after the last room.", roomsLeft(r), then)
	linked := slices.ContainsFunc(r.Trunks, func(t overview.Trunk) bool { return t.State == overview.LinkUp })
	if d.move && linked {
		text += " Peers whose clients can resume are moving to other nodes, and so are components." +
			" Other clients, WHIP, WHEP, agents without move warnings and the components of a room with a phone call stay."
	} else if d.move {
		text += " No call can move yet: " + whyNoTarget(r) + "."
	}
	if limit == 0 || limit > drain.IdleGrace {
		text += fmt.Sprintf(" Idle rooms get %s after the last call or component.", drain.IdleGrace)
	}
	switch {
	case limit > 0 && linked:
		text += fmt.Sprintf(" After %s, the remaining clients must reconnect, and components continue on other nodes.", limit)
	case limit > 0:
		text += fmt.Sprintf(" Rooms left after %s are ended.", limit)
	}
	return text
}

func roomsLeft(r httpapi.ClusterReport) string {
	return overview.Count(r.Usage.Rooms, "room") + ", " + overview.Count(r.Peers, "peer") + " left"
}

func waitsFor(r httpapi.ClusterReport) (lines string) {
	for _, phrase := range r.WaitsFor {
		lines += "\n  waiting for " + phrase
	}
	return lines
}

// errTakenBack says that there is nothing more to wait for.
var errTakenBack = errors.New("the server takes new rooms again: the drain was taken back, or the server started again")

// await shows what is left, as it changes, and returns when the process has
// ended or, if the server stays, when it has no rooms. It does not give up: the
// server itself has the limit.
func (d drainArgs) await(cfg config.Config, out io.Writer, last httpapi.ClusterReport, end *serverEnd) error {
	for unchanged := 0; ; unchanged++ {
		ctx, cancel := context.WithTimeout(context.Background(), toolTimeout)
		now, err := askCluster(ctx, cfg)
		cancel()
		switch {
		case errors.Is(err, syscall.ECONNREFUSED):
			<-end.closed // the port closes before the last uploads, webhooks and events are sent
			_, _ = fmt.Fprintln(out, "The server has ended.")
			return nil
		case err != nil: // it is ending, or busy
		case !now.Draining:
			return errTakenBack
		case now.Usage.Rooms == 0 && d.stay:
			if last.Usage.Rooms > 0 {
				_, _ = fmt.Fprintln(out, "Drained: no rooms left. The server stays up.")
			}
			return nil
		default:
			unchanged = d.showLeft(out, last, now, unchanged)
		}
		if err == nil {
			last = now
		}
		time.Sleep(drainPause)
	}
}

// showLeft prints a change of what is left, and returns for how many polls there has been none.
func (d drainArgs) showLeft(out io.Writer, last, now httpapi.ClusterReport, unchanged int) int {
	switch {
	case now.Usage.Rooms > 0 && roomsLeft(now)+waitsFor(now) != roomsLeft(last)+waitsFor(last):
		_, _ = fmt.Fprintln(out, roomsLeft(now)+waitsFor(now))
		return 0
	case now.Usage.Rooms > 0 && d.move && unchanged == stalledPolls:
		_, _ = fmt.Fprintln(out, whyStalled(now))
	}
	return unchanged
}
