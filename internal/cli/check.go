package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/fjord-media/fjord/config"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/component/store"
	"github.com/fjord-media/fjord/internal/overview"
	"github.com/fjord-media/fjord/internal/server"
)

// checkArgs are the words of fjord check.
type checkArgs struct {
	peers  bool
	json   bool
	ports  bool
	media  string // address of a server to have a call at
	from   string // with ports: address of the server to try; empty: list those of the one here
	expect int    // members; -1: as many as the server expects
}

// splitCheck takes the words of fjord check out of those of the configuration.
func splitCheck(args []string) (a checkArgs, rest []string, err error) {
	a.expect = -1
	for i, arg := range args {
		switch name, value, _ := strings.Cut(strings.TrimLeft(arg, "-"), "="); {
		case !strings.HasPrefix(arg, "-") && i > 0 && strings.TrimLeft(args[i-1], "-") == "ports":
			a.from = arg
		case !strings.HasPrefix(arg, "-") && i > 0 && strings.TrimLeft(args[i-1], "-") == "media":
			a.media = arg
		case !strings.HasPrefix(arg, "-"):
			return a, nil, fmt.Errorf("%q is no flag", arg)
		case name == "peers":
			a.peers = true
		case name == "json":
			a.json = true
		case name == "media" && value == "" && (i+1 == len(args) || strings.HasPrefix(args[i+1], "-")):
			return a, nil, errors.New("where is the server? Write --media=https://n1.example.com:8080")
		case name == "media":
			a.media = value
		case name == "ports":
			a.ports, a.from = true, value
		case name == "expect":
			if a.expect, err = strconv.Atoi(value); err != nil || a.expect < 0 {
				return a, nil, fmt.Errorf("%q is no number of nodes; write --expect=3", value)
			}
		default:
			rest = append(rest, arg)
		}
	}
	return a, rest, nil
}

// runCheck asks the server of this machine about itself and, with --peers, about
// the other nodes. Status 0: it is ready, and nobody is missing.
func runCheck(c call) int {
	args, rest, err := splitCheck(c.args)
	if err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord check:", err)
		return exitUsage
	}
	cfg, _, status, ok := load(c, "check", rest)
	if !ok {
		return status
	}
	switch {
	case args.media != "":
		return checkMedia(c, cfg, args.media)
	case args.from != "":
		return checkPorts(c, cfg, args.from)
	case args.ports:
		return listPorts(c, cfg)
	}
	ctx, cancel := context.WithTimeout(context.Background(), toolTimeout)
	defer cancel()
	report, err := askCluster(ctx, cfg)
	if err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord check:", err)
		printPendingUploads(c.stderr, cfg.ResourcesBasePath)
		return exitFailure
	}
	view, known := askView(ctx, cfg)
	switch {
	case args.json && known:
		return printJSON(c.stdout, view)
	case args.json:
		_, _ = fmt.Fprintln(c.stderr, "fjord check: the server doesn't know GET /cluster/view: it is an older one")
		return exitFailure
	}
	if args.expect >= 0 {
		report.ExpectedNodes = args.expect
	}
	if known {
		report.Warnings = nil // they are among the problems
	}
	if !printSelf(c, report) {
		status = exitFailure
	}
	printProblems(c, view)
	if args.peers && (printPeers(c, report.Nodes) != nil || !printMissing(c, report)) {
		status = exitFailure
	}
	return status
}

// askCluster returns what GET /cluster says.
func askCluster(ctx context.Context, cfg config.Config) (httpapi.ClusterReport, error) {
	return dataOf[httpapi.ClusterReport](askServer(ctx, cfg, http.MethodGet, "/cluster", nil, http.StatusOK))
}

// askView returns what GET /cluster/view says; false when the server is an older one.
func askView(ctx context.Context, cfg config.Config) (view overview.View, ok bool) {
	view, err := dataOf[overview.View](askServer(ctx, cfg, http.MethodGet, "/cluster/view", nil, http.StatusOK))
	return view, err == nil
}

// printProblems shows what is wrong and what to do, two lines each.
func printProblems(c call, view overview.View) {
	for _, p := range view.Problems {
		where := ""
		if p.About == "" && len(view.Nodes) > 1 {
			where = " on " + p.Node
		}
		_, _ = fmt.Fprintf(c.stdout, "%s%s: %s\n  %s\n", p.Severity, where, p.Text, p.Fix)
	}
}

// printSelf shows this node and says whether all is well with it.
func printSelf(c call, r httpapi.ClusterReport) bool {
	name := r.Node
	if name == "" {
		name = "standalone node"
	}
	state := "ready"
	if r.NotReady != "" {
		state = "not ready: " + r.NotReady
	}
	expected := ""
	if r.ExpectedNodes > 0 {
		expected = fmt.Sprintf(" of %d", r.ExpectedNodes)
	}
	_, _ = fmt.Fprintf(c.stdout, "%s: %s; release %s, %s, %s%s\n",
		name, state, r.Release, loadOf(r.Usage), overview.Count(r.Members, "member"), expected)
	for _, w := range r.Warnings {
		_, _ = fmt.Fprintln(c.stdout, "warning:", w)
	}
	return r.NotReady == "" && r.Members >= r.ExpectedNodes
}

// printMissing names what is missing, and says whether that is nothing. Who knows
// how many members there should be misses nobody while they are linked.
func printMissing(c call, r httpapi.ClusterReport) bool {
	if r.ExpectedNodes > 0 {
		if r.Members < r.ExpectedNodes {
			_, _ = fmt.Fprintf(c.stdout, "missing: %s of %d\n", overview.Count(r.ExpectedNodes-r.Members, "member"), r.ExpectedNodes)
		}
		return r.Members >= r.ExpectedNodes
	}
	fine := true
	for _, n := range r.Nodes {
		if n.Missing {
			fine = false
			_, _ = fmt.Fprintf(c.stdout, "missing: %[1]s (if it won't be back: fjord forget %[1]s)\n", n.Node)
		}
	}
	return fine
}

// printPeers shows the other nodes, a line each.
func printPeers(c call, nodes []httpapi.ClusterNode) error {
	table := tabwriter.NewWriter(c.stdout, 0, 0, 2, ' ', 0)
	for _, n := range nodes {
		since := ""
		if n.Since != nil {
			since = "for " + time.Since(*n.Since).Truncate(time.Second).String()
		}
		kind := n.Kind
		if n.Release != "" {
			kind += " " + n.Release
		}
		_, _ = fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", n.Node, n.State, since, kind, detailOf(n))
	}
	return table.Flush()
}

// detailOf is the load of a node, or why it is not linked.
func detailOf(n httpapi.ClusterNode) string {
	text := ""
	switch {
	case n.State != "up" && n.Left:
		text = "left in order"
	case n.State != "up" && n.Detail != "":
		text = n.Reason + ": " + n.Detail
	case n.Usage != nil && !n.Refusing:
		text = loadOf(*n.Usage)
	case n.Usage != nil:
		text = overview.Count(n.Usage.Rooms, "room") + ", takes no new ones"
	case n.LeftOut:
		text = "did not answer in time, left out"
	}
	if n.NextRetry != nil {
		text += fmt.Sprintf(" (attempt %d in %s)", n.Attempts+1, max(0, time.Until(*n.NextRetry)).Round(time.Second))
	}
	return text
}

// loadOf says what a node has.
func loadOf(u httpapi.UsageJSON) string {
	return overview.Count(u.Rooms, "room") + ", " + overview.Count(u.ForwardedTracks, "forwarded track")
}

// printPendingUploads lists what a node that is not running has left to upload.
func printPendingUploads(out io.Writer, resources string) {
	journals, err := store.FindJournals(resources, server.UploadFolders()...)
	for _, journal := range journals {
		_, _ = fmt.Fprintf(out, "fjord check: a recording is pending in %s; the node continues with it at its next start\n", filepath.Dir(journal))
	}
	if err != nil && !errors.Is(err, fs.ErrPermission) {
		_, _ = fmt.Fprintln(out, "fjord check: cannot look for pending uploads:", err)
	}
}
