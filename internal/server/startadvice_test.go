package server

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/epmd"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/testkit"
)

// failsToStart checks the error of a server with further variables.
func failsToStart(t *testing.T, env map[string]string, want string) {
	t.Helper()
	env["FJ_PORT"], env["FJ_METRICS_PORT"] = testkit.FreePortText(t), testkit.FreePortText(t)
	sys, dir := config.Env(env), t.TempDir()
	sys.Getwd = func() (string, error) { return dir, nil }
	sys.ReadFile = config.OS().ReadFile
	cfg, _, err := config.Load(sys, nil)
	if err != nil {
		t.Fatal(err)
	}
	log, err := logx.New(logx.Options{Writer: &logtest.Buffer{}, Level: cfg.LogLevel})
	if err != nil {
		t.Fatal(err)
	}
	s := &server{cfg: cfg, log: log, main: log.Slog("main")}
	if err := s.start(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%q is not in: %v", want, err)
	}
	if err := s.stop(t.Context()); err != nil {
		t.Errorf("stop: %v", err)
	}
}

// occupy returns a port of loopback on which nothing responds.
func occupy(t *testing.T, network string) string {
	t.Helper()
	port := testkit.FreePortText(t)
	var socket interface{ Close() error }
	var err error
	if network == "udp" {
		socket, err = net.ListenPacket(network, "127.0.0.1:"+port)
	} else {
		socket, err = net.Listen(network, "127.0.0.1:"+port)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = socket.Close() })
	return port
}

func TestOccupiedPortNamesItsVariable(t *testing.T) {
	for _, c := range []struct{ variable, network string }{
		{"FJ_SIP_PORT", "udp"}, {"FJ_SIP_PORT", "tcp"}, {"FJ_SIP_TLS_PORT", "tcp"}, {"FJ_RTMP_PORT", "tcp"},
	} {
		t.Run(c.variable+" "+c.network, func(t *testing.T) {
			env := map[string]string{"FJ_COMPONENTS_USED": "sip", "FJ_SIP_IP": "127.0.0.1", "FJ_SIP_DIAL_IN": "true", "FJ_SIP_PORT": testkit.FreePortText(t)}
			if c.variable == "FJ_SIP_TLS_PORT" {
				cert, key := filepath.Join(t.TempDir(), "cert.pem"), filepath.Join(t.TempDir(), "key.pem")
				testkit.WriteCertificate(t, cert, key, 1)
				env["FJ_SIP_TLS_CERT_PATH"], env["FJ_SIP_TLS_KEY_PATH"] = cert, key
			}
			env[c.variable] = occupy(t, c.network)
			failsToStart(t, env, ": set "+c.variable+" to a free port")
		})
	}
}

func TestSilentProgramOnTheEPMDPortIsNamed(t *testing.T) {
	failsToStart(t, map[string]string{
		"FJ_DIST_ENABLED": "true", "FJ_DIST_NODE_NAME": "silent@localhost", "FJ_DIST_COOKIE": "test", "ERL_EPMD_PORT": occupy(t, "tcp"),
	}, "is no EPMD or is frozen")
}

func TestUnreachableEPMDSuggestsTheFirewall(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 0) // like a connection whose packets are dropped
	defer cancel()

	_, _, err := (&epmd.Client{Port: uint16(testkit.FreePorts(t, 1)[0])}).Names(ctx, netip.Addr{})
	if !errors.Is(err, epmd.ErrTimeout) || !strings.Contains(silentEPMDAdvice(err), "must accept loopback traffic") {
		t.Errorf("%v: %s", err, silentEPMDAdvice(err))
	}
}
