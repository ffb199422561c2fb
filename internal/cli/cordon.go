package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	urfave "github.com/urfave/cli/v3"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// cordonArgs are the flags of fjord cordon.
type cordonArgs struct {
	undo, wait bool
	timeout    time.Duration // of wait; 0: none
}

func cordonCommand() command {
	var a cordonArgs
	return command{
		name: "cordon", args: "[flags] NODE", summary: "make all Fjord nodes stop placing rooms on a node",
		uses: localAPIVariables(), run: func(c call) int { return runCordon(c, a) },
		flags: []urfave.Flag{
			switchFlag("wait", "show the node's remaining rooms, and return when none is left", &a.wait),
			valueFlag("timeout", "time", "with --wait: fail after this time, and keep the cordon (default 0: no limit)", func(value string) (err error) {
				if a.timeout, err = durationOrSeconds(value); err != nil || a.timeout < 0 {
					return errors.New("want a time such as 10m")
				}
				return nil
			}),
			switchFlag("undo", "place rooms on the node again", &a.undo),
		},
	}
}

func runCordon(c call, a cordonArgs) int {
	if len(c.args) != 1 || strings.TrimSpace(c.args[0]) == "" || a.undo && a.wait {
		_, _ = fmt.Fprintln(c.stderr, "Usage: fjord cordon [--wait | --undo] NODE")
		return exitUsage
	}
	cfg, _, ok := load(c)
	if !ok {
		return exitFailure
	}
	if err := a.run(cfg, c.args[0], c.stdout); err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord cordon:", err)
		return exitFailure
	}
	return exitOK
}

func (a cordonArgs) run(cfg config.Config, node string, out io.Writer) error {
	method := http.MethodPost
	if a.undo {
		method = http.MethodDelete
	}
	s, err := askCordon(cfg, method, node)
	if err != nil {
		return err
	}
	switch {
	case s.Cordoned == a.undo:
		return fmt.Errorf("another node had a later decision about %s; repeat the command to override it", s.Node)
	case a.undo:
		_, _ = fmt.Fprintf(out, "%s is not cordoned and gets new rooms again.\n", s.Node)
	default:
		_, _ = fmt.Fprintf(out, "%s is cordoned: %s.\n", s.Node, remaining(s))
	}
	for _, w := range s.Warnings {
		_, _ = fmt.Fprintln(out, "warning:", w)
	}
	if !a.wait {
		return nil
	}
	// A room that was placed just before the cordon may arrive until its creation times out.
	settle := max(time.Second, 2*cfg.Dist.RPCTimeout)
	return a.await(s, settle, out, func() (httpapi.CordonStatus, error) { return askCordon(cfg, http.MethodGet, s.Node) })
}

// cordonOutage is how long --wait tolerates that the rooms cannot be counted, which covers a
// restart of the local server or a reconnect.
const cordonOutage = 30 * time.Second

// await prints the remaining rooms as they change, and returns when none is left after settle.
// It never takes an unreachable node for an empty one: its calls may still be running.
func (a cordonArgs) await(first httpapi.CordonStatus, settle time.Duration, out io.Writer, poll func() (httpapi.CordonStatus, error)) error {
	began, counted, shown := time.Now(), time.Now(), remaining(first)
	for {
		time.Sleep(drainPause)
		settled := time.Since(began) >= settle
		s, err := poll()
		state := remaining(s)
		switch {
		case err != nil:
			state = err.Error()
		case !s.Cordoned:
			return fmt.Errorf("the cordon of %s was lifted", s.Node)
		case s.Rooms == nil:
		case *s.Rooms == 0 && settled:
			_, _ = fmt.Fprintf(out, "%s is empty.\n", s.Node)
			return nil
		default:
			counted = time.Now()
		}
		if state != shown {
			shown = state
			_, _ = fmt.Fprintln(out, state)
		}
		if time.Since(counted) >= cordonOutage || a.timeout > 0 && time.Since(began) >= a.timeout && settled {
			return fmt.Errorf("stopped waiting for %s, which stays cordoned: %s", first.Node, state)
		}
	}
}

func remaining(s httpapi.CordonStatus) string {
	switch {
	case s.Rooms != nil:
		return overview.Count(*s.Rooms, "room") + " left"
	case s.Connected:
		return "it does not respond, so its rooms cannot be counted"
	}
	return "it is not connected, so its rooms cannot be counted"
}

func askCordon(cfg config.Config, method, node string) (httpapi.CordonStatus, error) {
	// The server first waits for the members' load, and then for their confirmations.
	ctx, cancel := context.WithTimeout(context.Background(), toolTimeout+2*cfg.Dist.RPCTimeout)
	defer cancel()
	s, err := dataOf[httpapi.CordonStatus](askServer(ctx, cfg, method, "/cluster/nodes/"+url.PathEscape(node)+"/cordon", nil, http.StatusOK))
	var refused *statusError
	if !errors.As(err, &refused) {
		return s, err
	}
	if text := refused.message(); text != "" {
		return s, errors.New(text)
	}
	return s, err
}
