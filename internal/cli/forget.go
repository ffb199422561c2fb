package cli

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
)

// runForget dismisses a lost node on all nodes of the cluster.
func runForget(c call) int {
	args, err := splitTool(c.args)
	if err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord forget:", err)
		return exitUsage
	}
	cfg, _, status, ok := load(c, "forget", args.flags)
	if !ok {
		return status
	}
	if len(args.words) != 1 {
		_, _ = fmt.Fprintln(c.stderr, "Usage: fjord forget [flags] NODE")
		return exitUsage
	}
	ctx, cancel := context.WithTimeout(context.Background(), toolTimeout)
	defer cancel()
	if _, err := askServer(ctx, cfg, http.MethodDelete, "/cluster/nodes/"+url.PathEscape(args.words[0]), nil, http.StatusNoContent); err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord forget:", err)
		return exitFailure
	}
	return exitOK
}
