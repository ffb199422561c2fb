package simlab

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/epmd"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/server"
	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/internal/testkit"
)

// fjord has the two commands that a cluster needs: the server, and epmd.
func fjord(in testkit.Invocation) int {
	var err error
	switch {
	case len(in.Args) == 0:
		err = serve(in)
	case in.Args[0] == "epmd":
		err = serveEPMD(in)
	default:
		panic(fmt.Sprintf("fjord %q needs real processes, and this test is simulated", in.Args))
	}
	if err != nil {
		_, _ = fmt.Fprintln(in.Output, err)
		return 1
	}
	return 0
}

func serve(in testkit.Invocation) error {
	cfg, notes, err := config.Load(system(in), nil)
	if err != nil {
		return err
	}
	if setting := usesRealNetwork(cfg); setting != "" {
		return fmt.Errorf("%s would use the real network, so it cannot be simulated: give this test the build tag e2e", setting)
	}
	log, err := logx.New(logx.Options{Writer: in.Output, JSON: cfg.StructuredLogging, Level: cfg.LogLevel})
	if err != nil {
		return err
	}
	for _, n := range notes {
		log.Slog("main").Log(in.Forced, n.Level, n.Message)
	}
	in.Mount(cfg.ResourcesBasePath)
	in.OnExit(func() error { return detachStateFile(cfg) })
	return server.Serve(server.Shutdown{Graceful: in.Terminated, Force: in.Forced}, cfg, "simulated", log)
}

// usesRealNetwork names a setting whose code does not take its sockets from the machine.
func usesRealNetwork(cfg config.Config) string {
	uses := func(component string) bool { return slices.Contains(cfg.ComponentsUsed, component) }
	switch {
	case len(cfg.Dist.Servers) > 0:
		return "FJ_CLUSTER_SERVERS"
	case cfg.Dist.Uses(config.StrategyDNS), cfg.Dist.Uses(config.StrategyKubernetes), cfg.Dist.Uses(config.StrategyGossip):
		return "FJ_DIST_STRATEGY_NAME"
	case cfg.Domain != "":
		return "FJ_DOMAIN"
	case cfg.WebRTC.TurnHosts != "", cfg.WebRTC.TurnName != "":
		return "a list or a name as the media address"
	case cfg.WebRTC.TurnTLSPort != 0, cfg.WebRTC.TurnSharedPort != 0:
		return "TURN over TLS"
	case uses("rtsp"):
		return "rtsp in FJ_COMPONENTS_USED"
	case (uses("hls") || uses("recording") || uses("rtmp")) && cfg.FFmpeg != "off": // without ffmpeg, rtmp refuses every stream
		return "hls, recording or rtmp in FJ_COMPONENTS_USED without FJ_FFMPEG=off"
	case uses("recording") && cfg.S3.Used():
		return "FJ_S3_BUCKET"
	}
	return ""
}

// noComponents is set and empty, because most of the default components use the real network.
const noComponents = "FJORD_DEFAULT_COMPONENTS_USED"

func system(in testkit.Invocation) config.System {
	s := config.OS()
	s.Environ = func() []string { return in.Env }
	s.LookupEnv = func(name string) (string, bool) {
		for _, pair := range slices.Backward(in.Env) {
			if value, ok := strings.CutPrefix(pair, name+"="); ok {
				return value, true
			}
		}
		return "", name == noComponents
	}
	s.Getwd = func() (string, error) { return in.Dir, nil }
	s.Hostname = func() (string, error) { return "localhost", nil }
	s.IsRoot = func() bool { return false }
	s.LookupIPv4 = func(host string) ([]netip.Addr, error) {
		return machine.From(in.Forced).LookupNetIP(in.Forced, "ip4", host)
	}
	return s
}

// detachStateFile replaces the state file of an ended node with a copy. The next run finds what was
// committed before, and no lock. The goroutines of a killed or stalled run keep the old file.
func detachStateFile(cfg config.Config) error {
	name := "standalone"
	if cfg.Dist.Enabled {
		name = url.PathEscape(cfg.Dist.NodeName)
	}
	files, err := filepath.Glob(filepath.Join(cfg.ResourcesBasePath, statestore.Folder, name+"_*.db"))
	for _, file := range files {
		data, failure := os.ReadFile(file)
		if err = errors.Join(err, failure); err == nil {
			err = cmp.Or(os.Remove(file), os.WriteFile(file, data, 0o600))
		}
	}
	return err
}

func serveEPMD(in testkit.Invocation) error {
	flags := flag.NewFlagSet("epmd", flag.ContinueOnError)
	port, address := flags.Uint("port", epmd.DefaultPort, ""), flags.String("address", "", "")
	if err := flags.Parse(in.Args[1:]); err != nil {
		return err
	}
	group := run.NewGroup(in.Terminated, "epmd", nil)
	if _, err := epmd.Ensure(in.Terminated, group, epmd.EnsureOptions{Mode: epmd.ModeEmbedded, Port: uint16(*port), Address: *address}); err != nil {
		return err
	}
	<-in.Terminated.Done()
	return group.StopAndWait(context.WithoutCancel(in.Terminated))
}
