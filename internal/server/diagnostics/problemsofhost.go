package diagnostics

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/diskspace"
	"github.com/fjord-media/fjord/internal/base/ipscope"
	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/base/textfile"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// Free space at which operators are told: recordings and logs grow by gigabytes a day.
const (
	diskLow  = 1 << 30
	diskFull = 100 << 20
)

// diskProblems looks at the disk that the server writes to.
func diskProblems(_ context.Context, s *Reporter) []overview.Problem {
	path := existing(s.in.Config.ResourcesBasePath)
	if s.in.Disk.Machine == nil {
		return nil
	}
	space := s.in.Disk.Space()
	free, all := space.Free, space.Size
	records := slices.Contains(s.in.Config.ComponentsUsed, room.ComponentHLS) || slices.Contains(s.in.Config.ComponentsUsed, room.ComponentRecording)
	refuses := records && space.Below(diskspace.Low)
	p := overview.Problem{
		Kind: overview.KindDisk, Fix: "Delete what isn't needed, or set FJ_RESOURCES_BASE_PATH to a folder on another disk.",
		Text: fmt.Sprintf("The disk with %s has %d MB left.", path, free>>20),
	}
	switch {
	case all == 0:
		return nil
	case free < diskFull:
		p.Severity = overview.SeverityError
		p.Text = fmt.Sprintf("The disk with %s is full: %d MB are left.", path, free>>20)
	case refuses, free < diskLow && free < all/20:
		p.Severity = overview.SeverityWarning
	default:
		return nil
	}
	if refuses {
		p.Text += fmt.Sprintf(" No recording starts below %d MB (FJ_MIN_FREE_DISK), and recordings end below %d MB.",
			space.Limit(diskspace.Low)>>20, space.Limit(diskspace.Scarce)>>20)
	}
	return []overview.Problem{p}
}

// existing is a folder, or the next one above it that is there.
func existing(path string) string {
	for {
		if _, err := os.Stat(path); err == nil || path == filepath.Dir(path) {
			return path
		}
		path = filepath.Dir(path)
	}
}

// certificateProblems looks for certificates that end soon.
func certificateProblems(_ context.Context, s *Reporter) (list []overview.Problem) {
	files := []struct{ variable, path string }{
		{"FJ_SSL_CERT_PATH", s.in.Config.SSLCertPath}, {"FJ_WEBRTC_TURN_TLS_CERT_PATH", s.in.Config.WebRTC.TurnTLSCertPath},
		{"FJ_DIST_TLS_CERT", s.in.Config.Dist.TLS.CertPath}, {"FJ_DIST_TLS_CACERT", s.in.Config.Dist.TLS.CACertPath},
		{"FJ_DIST_TLS_CLIENT_CERT", s.in.Config.Dist.TLS.ClientCertPath},
	}
	seen := map[string]bool{"": true}
	for _, f := range files {
		if seen[f.path] {
			continue
		}
		seen[f.path] = true
		encoded, _ := FirstCertificate(f.path) // the server has said at its start that it cannot read it
		if leaf, err := x509.ParseCertificate(encoded); err == nil {
			list = append(list, ending(f.variable, f.path, leaf, time.Now())...)
		}
	}
	return list
}

// roleProblems are distribution certificates that are not valid for their TLS role.
func roleProblems(_ context.Context, s *Reporter) (list []overview.Problem) {
	if s.in.Node == nil {
		return nil
	}
	for _, m := range s.in.Node.RoleMismatches() {
		fix := "Set FJ_DIST_TLS_CERT and FJ_DIST_TLS_KEY to a server certificate and its key."
		if m.Client {
			fix = "Set FJ_DIST_TLS_CLIENT_CERT and FJ_DIST_TLS_CLIENT_KEY to a client certificate and its key."
		}
		list = append(list, overview.Problem{Severity: overview.SeverityWarning, Kind: overview.KindCertificate, Text: capital(m.String()) + ".", Fix: fix})
	}
	return list
}

// maxRemaining is when operators are told of a certificate's end: those of a year get
// three weeks, short ones a fifth of their life, since tools renew them at a third.
const maxRemaining = 21 * 24 * time.Hour

// ending says that a certificate has ended or is about to.
func ending(variable, path string, c *x509.Certificate, now time.Time) []overview.Problem {
	left := c.NotAfter.Sub(now)
	if left > min(maxRemaining, c.NotAfter.Sub(c.NotBefore)/5) {
		return nil
	}
	p := overview.Problem{
		Kind: overview.KindCertificate, Severity: overview.SeverityWarning,
		Text: fmt.Sprintf("The certificate in %s (%s) expires in %s.", path, variable, longTime(left)),
		Fix:  "Renew it. Fjord uses the new file without a restart.",
	}
	if left <= 0 {
		p.Severity, p.Since = overview.SeverityError, timeOf(c.NotAfter)
		p.Text = fmt.Sprintf("The certificate in %s (%s) has expired: clients refuse to connect.", path, variable)
	}
	return []overview.Problem{p}
}

// longTime is a time in whole days, or hours.
func longTime(d time.Duration) string {
	if days := int(d.Hours() / 24); days > 1 {
		return overview.Count(days, "day")
	}
	return overview.Count(int(d.Hours()), "hour")
}

// FirstCertificate is the first one of a file, encoded; nil when there is none.
func FirstCertificate(path string) ([]byte, error) {
	data, err := textfile.Read(path)
	if err != nil {
		return nil, err
	}
	for block, rest := pem.Decode(textfile.PEM(data)); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			return block.Bytes, nil
		}
	}
	return nil, nil
}

// lookupLimit bounds the wait for a name server.
const lookupLimit = 1200 * time.Millisecond

// maxLookups bounds the names that are asked for.
const maxLookups = 8

// nameServerProblems asks for the names that the settings have: /etc/hosts may know some
// of them. A name that doesn't exist is no fault of the name server.
func nameServerProblems(ctx context.Context, s *Reporter) []overview.Problem {
	ctx, cancel := context.WithTimeout(ctx, lookupLimit)
	defer cancel()
	names := namesToResolve(s.in.Config)
	errs := make([]error, min(len(names), maxLookups))
	var all run.Parallel
	for i := range errs {
		all.Go(func() error { _, errs[i] = machine.From(ctx).LookupNetIP(ctx, "ip", names[i]); return nil })
	}
	_ = all.Wait()
	for i, err := range errs {
		var failed *net.DNSError
		if !errors.As(err, &failed) || failed.IsNotFound {
			continue
		}
		server := "The name server"
		if failed.Server != "" {
			server += " " + failed.Server
		}
		return []overview.Problem{{
			Severity: overview.SeverityError, Kind: overview.KindNameServer,
			Text: fmt.Sprintf("%s doesn't answer. It was asked for %s.", server, names[i]),
			Fix:  "Check the name servers in /etc/resolv.conf, and whether a firewall blocks port 53.",
		}}
	}
	return nil
}

// namesToResolve are hosts of the settings that only a name server knows.
func namesToResolve(cfg config.Config) []string {
	var all []string
	if cfg.Dist.Enabled {
		all = append(all, OwnQueries(cfg.Dist)...)
		for _, name := range cfg.Dist.Nodes {
			all = append(all, hostOfNode(name))
		}
	}
	all = append(all, ipscope.HostOf(cfg.Host))
	return slices.DeleteFunc(all, func(host string) bool {
		_, err := netip.ParseAddr(host)
		return host == "" || err == nil || ipscope.IsLoopbackHost(host) || !strings.Contains(host, ".") // short names are in /etc/hosts
	})
}
