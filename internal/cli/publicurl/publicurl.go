// Package publicurl requests a server's public URL as a client would, and names the step that fails.
// It sends no secret, because the URL may lead to an unknown host.
package publicurl

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// Limit bounds Try, from the DNS lookup to the websocket's handshake.
const Limit = 2500 * time.Millisecond

// Step is a part of a client's way to the server. A later step has a greater value.
type Step int

// The steps, in their order.
const (
	DNS Step = iota
	Port
	Certificate
	Proxy
	Websocket
)

func (s Step) String() string {
	return [...]string{"DNS", "port", "certificate", "proxy", "websocket"}[s]
}

// Failure says where and why a client would fail.
type Failure struct {
	Step Step
	Text string // what has happened
	Fix  string // what to look at

	// Inconclusive says that clients on other machines may well succeed.
	Inconclusive bool
}

func failure(step Step, fix, format string, args ...any) *Failure {
	return &Failure{Step: step, Text: fmt.Sprintf(format, args...), Fix: fix}
}

// Target is a public address, and what should respond there.
type Target struct {
	Host      string   // host[:port][/path]
	Schemes   []string // "https" or "http"; both if the settings do not say whether a proxy adds TLS
	AnyIssuer bool     // the certificate needs no trusted issuer
	// Instances identify the running nodes of the cluster.
	Instances []string

	resolver *net.Resolver // nil, which is the default one, except in tests
}

// Result is the outcome for one URL.
type Result struct {
	URL     string
	Failure *Failure // nil: a node of the cluster has responded, also to a websocket
}

// Try returns the result of the scheme that gets furthest.
func Try(ctx context.Context, t Target) Result {
	ctx, cancel := context.WithTimeout(ctx, Limit)
	defer cancel()

	results := make([]Result, len(t.Schemes))
	var all run.Parallel
	for i, scheme := range t.Schemes {
		all.Go(func() error {
			results[i] = tryScheme(ctx, t, scheme)
			if results[i].Failure == nil {
				cancel() // a firewall may drop the packets of the other scheme
			}
			return nil
		})
	}
	if err := all.Wait(); err != nil {
		return Result{URL: t.Host, Failure: failure(DNS, "Please report this bug.", "The check has failed: %v", err)}
	}

	best := results[0]
	for _, r := range results[1:] {
		if best.Failure != nil && (r.Failure == nil || r.Failure.Step > best.Failure.Step) {
			best = r
		}
	}
	return best
}

func tryScheme(ctx context.Context, t Target, scheme string) Result {
	result := Result{URL: scheme + "://" + t.Host}
	base, err := url.Parse(result.URL)
	if err != nil {
		result.Failure = failure(DNS, "Correct FJ_HOST.", "That is not a valid URL.")
		return result
	}

	c := newClient(t, base)
	result.Failure = c.identify(ctx)
	if result.Failure == nil {
		result.Failure = c.openWebsocket(ctx)
	}
	return result
}
