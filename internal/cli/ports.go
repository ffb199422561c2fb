package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	urfave "github.com/urfave/cli/v3"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
)

func portsCommand() command {
	var asJSON bool
	return command{
		name: "ports", args: "[flags]", summary: "list the ports to open, and for whom",
		flags: []urfave.Flag{switchFlag("json", "print JSON", &asJSON)}, uses: allVariables, run: func(c call) int { return runPorts(c, asJSON) },
	}
}

// runPorts lists the ports of the server on this machine, or those that the
// configuration would open when none runs.
func runPorts(c call, asJSON bool) int {
	cfg, _, ok := load(c, c.args...)
	switch {
	case !ok:
		return exitFailure
	case asJSON:
		return printJSON(c.stdout, portsHere(c, cfg))
	}
	return listPorts(c, cfg)
}

// listPorts shows them to people.
func listPorts(c call, cfg config.Config) int {
	report := portsHere(c, cfg)
	if diagnostics.PrintPorts(c.stdout, report.Ports) != nil {
		return exitFailure
	}
	_, _ = fmt.Fprintln(c.stdout, "\n"+diagnostics.PortsLine(report.Ports))
	diagnostics.FixPorts(c.stdout, report.Ports)
	return exitOK
}

func portsHere(c call, cfg config.Config) httpapi.PortReport {
	ctx, cancel := context.WithTimeout(context.Background(), toolTimeout)
	defer cancel()
	report, err := askPorts(ctx, cfg)
	if err != nil {
		_, _ = fmt.Fprintln(c.stderr, "These are the ports that the settings stand for, not those of a running server: "+err.Error())
		return httpapi.PortReport{Ports: diagnostics.ConfiguredPorts(cfg)}
	}
	return report
}

// askPorts returns what GET /cluster/ports of the server on this machine says.
func askPorts(ctx context.Context, cfg config.Config) (httpapi.PortReport, error) {
	report, err := dataOf[httpapi.PortReport](askServer(ctx, cfg, http.MethodGet, "/cluster/ports", nil, http.StatusOK))
	if err == nil && len(report.Ports) == 0 {
		err = errors.New("it names none")
	}
	return report, err
}

// printJSON is the machine-readable form of an answer.
func printJSON(w io.Writer, value any) int {
	out := json.NewEncoder(w)
	out.SetIndent("", "  ")
	if out.Encode(value) != nil {
		return exitFailure
	}
	return exitOK
}
