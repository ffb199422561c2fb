package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	urfave "github.com/urfave/cli/v3"

	"github.com/fjord-media/fjord/node"
)

// nodeCommand declares a command that connects to an Erlang node.
func nodeCommand(name, args, summary string, run func(c call, timeout time.Duration) int) command {
	var timeout time.Duration
	return command{
		name: name, args: "[flags] " + args, summary: summary, flags: []urfave.Flag{timeoutFlag(&timeout)}, connectsToNode: true,
		uses: someVariables(
			"FJ_CLUSTER_SECRET", "FJ_CLUSTER_SECRET_FILE",
			"FJ_DIST_MODE", "FJ_DIST_NODE_NAME", "FJ_DIST_COOKIE", "FJ_DIST_COOKIE_FILE", "ERL_EPMD_PORT", "FJ_DIST_EPMD", "FJ_DIST_PEER_PORT",
			"FJ_DIST_TLS_CERT", "FJ_DIST_TLS_KEY", "FJ_DIST_TLS_CLIENT_CERT", "FJ_DIST_TLS_CLIENT_KEY", "FJ_DIST_TLS_CACERT", "FJ_DIST_TLS_VERIFY",
		),
		run: func(c call) int { return run(c, timeout) },
	}
}

// tool is a sub-command that asks a node; its first word names the node.
type tool struct {
	name, usage string
	least, most int // how many words it takes
	// check may refuse the words before anything is done; nil does not.
	check func(words []string) error
	run   func(ctx context.Context, n *node.Node, words []string) error
}

// runTool runs a tool: status 2 for wrong words, 1 for what went wrong then.
func runTool(c call, timeout time.Duration, t tool) int {
	if t.check != nil && len(c.args) >= t.least {
		if err := t.check(c.args); err != nil {
			_, _ = fmt.Fprintf(c.stderr, "fjord %s: %v\n", t.name, err)
			return exitUsage
		}
	}
	cfg, _, ok := load(c)
	if !ok {
		return exitFailure
	}
	if len(c.args) < t.least || len(c.args) > t.most {
		_, _ = fmt.Fprintf(c.stderr, "Usage: fjord %s %s\n", t.name, t.usage)
		return exitUsage
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	err := withTool(ctx, cfg, t.name, c.args[0], func(n *node.Node) error { return t.run(ctx, n, c.args) })
	var remote *node.RemoteError
	var silent *unreachableError
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &remote):
		_, _ = fmt.Fprintln(c.stderr, exception(remote))
	case ctx.Err() != nil && !errors.As(err, &silent): // which says what has not answered
		_, _ = fmt.Fprintf(c.stderr, "fjord %s: no answer within %s: %v\n", t.name, timeout, err)
	default:
		_, _ = fmt.Fprintf(c.stderr, "fjord %s: %v\n", t.name, err)
	}
	return exitFailure
}
