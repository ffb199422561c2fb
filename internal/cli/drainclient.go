package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"
	"time"

	"github.com/fjord-media/fjord/config"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/overview"
)

// drainPause is the pause between two looks at what the server has left.
const drainPause = 500 * time.Millisecond

// drainArgs are the words of fjord drain.
type drainArgs struct {
	undo, wait, stay bool
	timeout          time.Duration // < 0: FJ_DRAIN_TIMEOUT
}

// splitDrain takes the words of fjord drain out of those of the configuration.
func splitDrain(args []string) (d drainArgs, rest []string, err error) {
	d.timeout = -1
	for _, arg := range args {
		name, value, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		switch {
		case !strings.HasPrefix(arg, "-"):
			return d, nil, fmt.Errorf("%q is no flag", arg)
		case name == "undo":
			d.undo = true
		case name == "wait":
			d.wait = true
		case name == "stay":
			d.stay = true
		case name == "timeout":
			if d.timeout, err = time.ParseDuration(value); err != nil || d.timeout < 0 {
				return d, nil, fmt.Errorf("%q is no time; write --timeout=10m", value)
			}
		default:
			rest = append(rest, arg)
		}
	}
	return d, rest, nil
}

// runDrain has the server of this machine take no more rooms, and end when the
// last one has or stay up without rooms.
func runDrain(c call) int {
	d, rest, err := splitDrain(c.args)
	if err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord drain:", err)
		return exitUsage
	}
	cfg, _, status, ok := load(c, "drain", rest)
	if !ok {
		return status
	}
	if err := d.ask(cfg, c.stdout); err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord drain:", err)
		return exitFailure
	}
	return exitOK
}

func (d drainArgs) ask(cfg config.Config, out io.Writer) error {
	ctx, cancel := context.WithTimeout(context.Background(), toolTimeout)
	defer cancel()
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
	body, err := json.Marshal(map[string]any{"timeout": int64(seconds), "stay": d.stay})
	if err != nil {
		return err
	}
	before, err := askCluster(ctx, cfg) // a server without rooms ends before it could answer this
	if err != nil {
		return err
	}
	if _, err = askServer(ctx, cfg, http.MethodPost, "/drain", body, http.StatusAccepted); err != nil {
		return err
	}
	_, _ = fmt.Fprintln(out, d.begun(before, seconds*time.Second))
	if d.wait {
		return d.await(cfg, out, before)
	}
	return nil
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
	if limit > 0 {
		text += fmt.Sprintf(" Rooms left after %s are ended.", limit)
	}
	return text
}

func roomsLeft(r httpapi.ClusterReport) string {
	return overview.Count(r.Usage.Rooms, "room") + ", " + overview.Count(r.Peers, "peer") + " left"
}

// errTakenBack says that there is nothing more to wait for.
var errTakenBack = errors.New("the server takes new rooms again: the drain was taken back, or the server started again")

// await shows what is left, as it changes, and returns when nothing answers any
// more or, if the server stays, when it has no rooms. It does not give up: the
// server itself has the limit.
func (d drainArgs) await(cfg config.Config, out io.Writer, last httpapi.ClusterReport) error {
	for {
		ctx, cancel := context.WithTimeout(context.Background(), toolTimeout)
		now, err := askCluster(ctx, cfg)
		cancel()
		switch {
		case errors.Is(err, syscall.ECONNREFUSED):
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
		case now.Usage.Rooms > 0 && roomsLeft(now) != roomsLeft(last):
			_, _ = fmt.Fprintln(out, roomsLeft(now))
		}
		if err == nil {
			last = now
		}
		time.Sleep(drainPause)
	}
}
