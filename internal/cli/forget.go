package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	urfave "github.com/urfave/cli/v3"
)

func forgetCommand() command {
	var timeout time.Duration
	return command{
		name: "forget", args: "[flags] NODE", summary: "stop reporting a dead node as missing, and lift its cordon",
		flags: []urfave.Flag{timeoutFlag(&timeout)}, uses: localAPIVariables(), run: func(c call) int { return runForget(c, timeout) },
	}
}

// runForget dismisses a lost node on all nodes of the cluster.
func runForget(c call, timeout time.Duration) int {
	cfg, _, ok := load(c)
	if !ok {
		return exitFailure
	}
	if len(c.args) != 1 {
		_, _ = fmt.Fprintln(c.stderr, "Usage: fjord forget [flags] NODE")
		return exitUsage
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if _, err := askServer(ctx, cfg, http.MethodDelete, "/cluster/nodes/"+url.PathEscape(c.args[0]), nil, http.StatusNoContent); err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord forget:", err)
		if refused := (*statusError)(nil); errors.As(err, &refused) && refused.status == http.StatusConflict {
			_, _ = fmt.Fprintf(c.stderr, "Stop the node first. To empty it, run: fjord cordon --wait %s\n", c.args[0])
		}
		return exitFailure
	}
	return exitOK
}
