package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fjord-media/fjord/config"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/loadtest"
)

// loadArgs are the words of fjord loadtest.
type loadArgs struct {
	load loadtest.Load
	json bool
	plot string // file
	at   string // the server
}

// usualLoad is one camera with sound in one room, and ever more people.
func usualLoad() loadtest.Load {
	return loadtest.Load{People: []int{20, 80, 200}, Video: 1000, Audio: true, Relay: true, Settle: 2 * time.Second, Window: 10 * time.Second}
}

// splitLoad takes the words of fjord loadtest out of those of the configuration.
func splitLoad(args []string) (a loadArgs, rest []string, err error) {
	a.load = usualLoad()
	for _, arg := range args {
		if !strings.HasPrefix(arg, "-") {
			if a.at != "" {
				return a, nil, fmt.Errorf("%q is one address too many", arg)
			}
			a.at = arg
			continue
		}
		name, value, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		set := a.flag(name)
		if set == nil {
			rest = append(rest, arg)
			continue
		}
		if err := set(value); err != nil {
			return a, nil, fmt.Errorf("%s: %w", arg, err)
		}
	}
	if a.at == "" {
		return a, nil, errors.New("where is the server? Write fjord loadtest https://n1.example.com:8080")
	}
	return a, rest, nil
}

// flag is what a flag of the command sets; nil: it has no such flag.
func (a *loadArgs) flag(name string) func(value string) error {
	number := func(to *int, least int) func(string) error {
		return func(value string) (err error) {
			if *to, err = strconv.Atoi(value); err != nil || *to < least {
				return fmt.Errorf("%q is no number from %d on", value, least)
			}
			return nil
		}
	}
	on := func(to *bool, value bool) func(string) error { return func(string) error { *to = value; return nil } }
	switch name {
	case "rooms":
		return number(&a.load.Rooms, 1)
	case "publishers":
		return number(&a.load.Publishers, 1)
	case "people":
		return a.people
	case "meeting":
		return on(&a.load.Meeting, true)
	case "video":
		return number(&a.load.Video, 0)
	case "no-sound":
		return on(&a.load.Audio, false)
	case "simulcast":
		return on(&a.load.Simulcast, true)
	case "direct":
		return on(&a.load.Relay, false)
	case "loss":
		return a.loss
	case "time":
		return a.time
	case "json":
		return on(&a.json, true)
	case "plot":
		return func(value string) error {
			if a.plot = value; value == "" {
				return errors.New("into which file? Write --plot=load.svg")
			}
			return nil
		}
	}
	return nil
}

func (a *loadArgs) people(value string) error {
	a.load.People = nil
	for _, word := range strings.FieldsFunc(value, func(r rune) bool { return r == ',' || r == ' ' || r == ';' }) {
		n, err := strconv.Atoi(word)
		if err != nil || n < 1 {
			return fmt.Errorf("%q is no number of people; write --people=20,80,200", word)
		}
		a.load.People = append(a.load.People, n)
	}
	return nil
}

func (a *loadArgs) loss(value string) error {
	percent, err := strconv.ParseFloat(strings.TrimSuffix(value, "%"), 64)
	if err != nil || percent < 0 || percent >= 100 {
		return fmt.Errorf("%q is no share in percent", value)
	}
	a.load.Loss = percent / 100
	return nil
}

func (a *loadArgs) time(value string) (err error) {
	if n, wrong := strconv.Atoi(value); wrong == nil {
		value = strconv.Itoa(n) + "s"
	}
	if a.load.Window, err = time.ParseDuration(value); err != nil || a.load.Window < time.Second {
		return fmt.Errorf("%q is no time of a second or more, as 10s", value)
	}
	return nil
}

// runLoadtest is fjord loadtest URL. Status 0: the server has carried every step.
func runLoadtest(c call) int {
	args, rest, err := splitLoad(c.args)
	var at *url.URL
	if err == nil {
		at, err = serverAt(args.at)
	}
	if err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord loadtest:", err)
		return exitUsage
	}
	cfg, _, status, ok := load(c, "loadtest", rest)
	if !ok {
		return status
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	server := &loadtest.Fjord{API: at, Token: string(cfg.ServerAPIToken)}
	if server.Metrics, err = metricsAt(ctx, cfg, at); err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord loadtest:", err)
		return exitFailure
	}
	if _, err := server.Usage(ctx); err != nil {
		server.Metrics = "" // nobody waits for it again
		_, _ = fmt.Fprintln(c.stderr, "What it costs the server can't be seen: its metrics don't answer from here (FJ_METRICS_IP, FJ_METRICS_PORT).")
	}
	table := &loadtest.Table{Out: c.stdout, Live: isTerminal(c.stdout)}
	if args.json {
		table = &loadtest.Table{Out: c.stderr, Live: isTerminal(c.stderr)}
	}
	steps, err := loadtest.Run(ctx, server, args.load, table.Show)
	end, cancel := context.WithTimeout(context.Background(), toolTimeout)
	defer cancel()
	server.Close(end)
	return reportLoad(c, args, steps, err)
}

// reportLoad writes what the test has found.
func reportLoad(c call, args loadArgs, steps []loadtest.Step, failed error) int {
	status := exitOK
	if failed != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord loadtest:", failed)
		status = exitFailure
	}
	if args.json && len(steps) > 0 {
		printJSON(c.stdout, steps)
	}
	if args.plot != "" && len(steps) > 0 {
		if err := plotLoad(args, steps); err != nil {
			_, _ = fmt.Fprintln(c.stderr, "fjord loadtest:", err)
			return exitFailure
		}
	}
	if len(steps) == 0 {
		return status
	}
	last := steps[len(steps)-1]
	if last.Overloaded {
		status = exitFailure
	}
	if !args.json {
		for _, line := range loadtest.Advice(steps) {
			_, _ = fmt.Fprintln(c.stdout, line)
		}
	}
	return status
}

func plotLoad(args loadArgs, steps []loadtest.Step) (err error) {
	file, err := os.Create(args.plot)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	return loadtest.Plot(file, "Load test of "+args.at, steps)
}

// metricsAt is where a server shows what its process uses; "": nowhere.
func metricsAt(ctx context.Context, cfg config.Config, at *url.URL) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, toolTimeout)
	defer cancel()
	report, err := portsAt(ctx, at, string(cfg.ServerAPIToken))
	i := slices.IndexFunc(report.Ports, func(p httpapi.Port) bool { return p.Name == "metrics" })
	if err != nil || i < 0 {
		return "", err
	}
	return "http://" + net.JoinHostPort(at.Hostname(), strconv.Itoa(report.Ports[i].Port)) + "/metrics", nil
}

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}
