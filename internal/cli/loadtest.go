package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	urfave "github.com/urfave/cli/v3"

	"github.com/fjord-media/fjord/internal/cli/loadtest"
)

// loadArgs are the arguments of fjord loadtest.
type loadArgs struct {
	load           loadtest.Load
	large          bool // --large-meeting
	plain          bool
	lossGiven      bool // --loss, which may be 0
	simulcastGiven bool // --simulcast, which may be false
	json           bool
	plot           string // file
	at             string // the server
}

// usualLoad is one publisher in one room, with more viewers at each step.
func usualLoad() loadtest.Load {
	return loadtest.Load{People: []int{20, 80, 200}, Video: 1000, Settle: 2 * time.Second, Window: 10 * time.Second}
}

func loadtestCommand() command {
	a := &loadArgs{load: usualLoad()}
	var noAudio, direct bool
	simulcast := switchFlag("simulcast", "publish three simulcast layers (the default without --plain)", &a.load.Simulcast)
	return command{
		name: "loadtest", args: "[flags] URL", summary: "run a load test against a server, and measure delay, loss, CPU and memory",
		uses: someVariables("FJ_SERVER_API_TOKEN", "FJ_SERVER_API_TOKEN_FILE"),
		flags: []urfave.Flag{
			valueFlag("people", "numbers", "viewers in each room, one number for each step (default 20,80,200)", a.people),
			numberFlag("publishers", "number", "publishers in each room (default 1)", &a.load.Publishers, 1),
			numberFlag("rooms", "number", "concurrent rooms (default 1)", &a.load.Rooms, 1),
			switchFlag("meeting", "every peer publishes and subscribes", &a.load.Meeting),
			switchFlag("large-meeting", "one room on pools of m-lines: 3 speak, 25 send video, each watches 4 thumbnails", &a.large),
			numberFlag("video", "kbit/s", "video bitrate of each publisher (default 1000; 0: audio only)", &a.load.Video, 0),
			switchFlag("no-sound", "video only", &noAudio),
			valueFlag("fps", "number", "video frames per second (default 30)", a.frameRate),
			switchFlag("plain", "no congestion feedback, and neither simulcast nor loss unless their flags are given", &a.plain),
			simulcast,
			switchFlag("direct", "send media without TURN, which the SDKs use", &direct),
			valueFlag("loss", "percent", "packet loss towards each viewer (default: 1 for a tenth of them)", a.loss),
			valueFlag("time", "time", "how long to measure each step (default 10s)", a.time),
			switchFlag("json", "print JSON", &a.json),
			nameFlag("plot", "file", "plot the steps into this SVG file", &a.plot, "load.svg"),
		},
		run: func(c call) int {
			a.load.Audio, a.load.Relay = !noAudio, !direct
			a.simulcastGiven = simulcast.IsSet()
			return runLoadtest(c, *a)
		},
	}
}

func (a *loadArgs) people(value string) error {
	a.load.People = nil
	for _, word := range strings.FieldsFunc(value, func(r rune) bool { return r == ',' || r == ' ' || r == ';' }) {
		n, err := strconv.Atoi(word)
		if err != nil || n < 1 {
			return errors.New("want numbers of viewers such as 20,80,200")
		}
		a.load.People = append(a.load.People, n)
	}
	return nil
}

func (a *loadArgs) loss(value string) error {
	percent, err := strconv.ParseFloat(strings.TrimSuffix(value, "%"), 64)
	if err != nil || math.IsNaN(percent) || percent < 0 || percent >= 100 {
		return errors.New("want a percentage below 100")
	}
	a.load.Loss, a.lossGiven = percent/100, true
	return nil
}

func (a *loadArgs) frameRate(value string) (err error) {
	if a.load.FrameRate, err = strconv.Atoi(value); err != nil || a.load.FrameRate < 1 || a.load.FrameRate > loadtest.MaxFrameRate {
		return fmt.Errorf("want a whole number from 1 to %d", loadtest.MaxFrameRate)
	}
	return nil
}

// chosenLoad is the load of browsers, except where a flag says otherwise.
func (a *loadArgs) chosenLoad() loadtest.Load {
	if a.plain {
		return a.load
	}
	l := a.load.OfBrowsers()
	if a.lossGiven {
		l.Loss, l.LossyOneIn = a.load.Loss, 0
	}
	if a.simulcastGiven {
		l.Simulcast = a.load.Simulcast
	}
	return l
}

func (a *loadArgs) time(value string) (err error) {
	if a.load.Window, err = durationOrSeconds(value); err != nil || a.load.Window < time.Second {
		return errors.New("want a time of at least 1s, such as 10s")
	}
	return nil
}

// target reads the server's address from the positional arguments.
func (a *loadArgs) target(args []string) (*url.URL, error) {
	switch {
	case len(args) == 0 || args[0] == "":
		return nil, errors.New("the server's URL is missing; write fjord loadtest https://n1.example.com:8080")
	case len(args) > 1 && (args[0] == "true" || args[0] == "false"):
		return nil, fmt.Errorf("unexpected argument %q; write the value of a switch as in --simulcast=%s", args[0], args[0])
	case len(args) > 1:
		return nil, fmt.Errorf("unexpected argument %q", args[1])
	}
	a.at = args[0]
	return serverAt(a.at)
}

// runLoadtest is fjord loadtest URL. Status 0: the server has carried every step.
func runLoadtest(c call, args loadArgs) int {
	at, err := args.target(c.args)
	if err == nil && args.large && args.fixedByLargeMeeting() {
		err = errors.New("--large-meeting takes only --people, --time, --direct, --plain and --json")
	}
	if err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord loadtest:", err)
		return exitUsage
	}
	if args.load.Meeting && args.load.Publishers > 0 {
		_, _ = fmt.Fprintln(c.stderr, "fjord loadtest: --publishers is ignored, because every peer publishes with --meeting")
	}
	// The plot is written last, so a mistyped folder would otherwise waste the whole test.
	if _, err := os.Stat(filepath.Dir(args.plot)); args.plot != "" && err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord loadtest: the folder of --plot:", err)
		return exitFailure
	}
	cfg, _, ok := load(c)
	if !ok {
		return exitFailure
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	server := &loadtest.Fjord{API: at, Token: string(cfg.ServerAPIToken)}
	if err := findMetrics(ctx, server, c.stderr); err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord loadtest:", err)
		return exitFailure
	}
	if args.large {
		return runLargeMeeting(ctx, c, args, server)
	}
	table := &loadtest.Table{Out: c.stdout, Live: isTerminal(c.stdout)}
	if args.json {
		table = &loadtest.Table{Out: c.stderr, Live: isTerminal(c.stderr)}
	}
	steps, err := loadtest.Run(ctx, server, args.chosenLoad(), table.Show)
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
		status = max(status, printJSON(c.stdout, steps))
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
		_, _ = fmt.Fprintf(c.stdout, "Negotiated feedback %s.\n", last.Feedback)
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

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	null, _ := os.Stat(os.DevNull) // a character device too
	return err == nil && info.Mode()&os.ModeCharDevice != 0 && !os.SameFile(info, null)
}
