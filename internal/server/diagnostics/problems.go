package diagnostics

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/ipscope"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// problemsEvery is how often a node looks for what is wrong with itself at most.
const problemsEvery = 5 * time.Second

// problems are what is wrong with this node, as far as it can tell.
type problems struct {
	mu     sync.Mutex
	looked time.Time
	found  []overview.Problem
}

// look returns what was found at most problemsEvery ago.
func (p *problems) look(ctx context.Context, s *Reporter) []overview.Problem {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.looked) < problemsEvery {
		return p.found
	}
	found := []overview.Problem{}
	for _, check := range []func(context.Context, *Reporter) []overview.Problem{settingProblems, publicSecretProblems, discoveryProblems, diskProblems, stateProblems, unusedBackupProblems, otherDiskProblems, recordProblems, dialInProblems, registrationProblems, certificateProblems, domainProblems, roleProblems, epmdProblems, nameServerProblems, mediaProblems, bufferProblems, ffmpegProblems, tlsFallbackProblems, uploadProblems, cordonProblems, panicProblems} {
		found = append(found, check(ctx, s)...)
	}
	p.looked, p.found = time.Now(), found
	return found
}

// settingProblems are those of the configuration.
func settingProblems(_ context.Context, s *Reporter) (list []overview.Problem) {
	unreachable := overview.SeverityError
	if isLocalSetup(s.in.Config) {
		unreachable = overview.SeverityWarning
	}
	for _, text := range ReachWarnings(s.in.Config) {
		list = append(list, advised(unreachable, overview.KindConfiguration, text))
	}
	return list
}

// dialInProblems say that the node would not take the calls of a stored trunk. They do not count if the
// operator has turned dial-in off, as on a node that the provider never calls.
func dialInProblems(_ context.Context, s *Reporter) []overview.Problem {
	if s.in.Config.IsSet("FJ_SIP_DIAL_IN") || s.in.HasInboundTrunks == nil || !s.in.HasInboundTrunks() {
		return nil
	}
	return []overview.Problem{{
		Severity: overview.SeverityWarning, Kind: overview.KindDialIn,
		Text: "There is an inbound SIP trunk, but this node takes no calls from phones.",
		Fix:  "Set FJ_SIP_DIAL_IN=true, or false if only other nodes should take them, and restart the node.",
	}}
}

func registrationProblems(_ context.Context, s *Reporter) []overview.Problem {
	if s.in.RegistrationProblems == nil {
		return nil
	}
	return s.in.RegistrationProblems()
}

// isLocalSetup reports whether nothing suggests that clients come from other machines: the server advertises
// loopback, or it listens there and advertises a short name. A reverse proxy has a domain or an address.
func isLocalSetup(cfg config.Config) bool {
	host := ipscope.HostOf(cfg.Host)
	return ipscope.IsLoopbackHost(host) || cfg.IP.IsLoopback() && !strings.ContainsAny(host, ".:")
}

// domainProblems are those of FJ_DOMAIN's certificate, and of the media addresses.
func domainProblems(_ context.Context, s *Reporter) (list []overview.Problem) {
	if s.in.Certificate != nil {
		list = s.in.Certificate.Problems()
	}
	if s.in.NodeAddress != nil {
		list = append(list, s.in.NodeAddress.Problems()...)
	}
	if s.in.Addresses != nil {
		list = append(list, s.in.Addresses.Problems()...)
	}
	return list
}

// advised makes a problem of a warning that ends with what to set.
func advised(severity, kind, text string) overview.Problem {
	what, fix, _ := strings.Cut(text, ": set ")
	if fix != "" {
		fix = "Set " + fix + "."
	}
	return overview.Problem{Severity: severity, Kind: kind, Text: capital(what) + ".", Fix: fix}
}

// capital makes a sentence of a clause.
func capital(text string) string {
	if text == "" {
		return ""
	}
	return strings.ToUpper(text[:1]) + text[1:]
}
