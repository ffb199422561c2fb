package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/ipscope"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
)

// checkPorts is fjord check --ports=URL: it tries the ports of a server from this
// machine. Status 0: all that this machine needs are open.
func checkPorts(c call, cfg config.Config, address string) int {
	base, err := serverAt(address)
	if err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord check:", err)
		return exitUsage
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*toolTimeout)
	defer cancel()
	report, err := portsAt(ctx, base, string(cfg.ServerAPIToken))
	if err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord check:", err)
		return exitFailure
	}
	tried := make([]error, len(report.Ports))
	var all run.Parallel
	for i, p := range report.Ports {
		all.Go(func() error { tried[i] = tryFrom(ctx, base, p); return nil })
	}
	_ = all.Wait()
	status := exitOK
	for i, p := range report.Ports {
		needed := p.For == httpapi.ForClients || p.For == httpapi.ForNodes && cfg.Dist.Enabled
		if needed && tried[i] != nil && !errors.Is(tried[i], errNotTried) {
			status = exitFailure
		}
		_, _ = fmt.Fprintf(c.stdout, "%-6s  %s %s, for %s%s\n", verdictOf(needed, tried[i]), strings.ToUpper(p.Protocol), diagnostics.NumberOf(p),
			diagnostics.NeederOf(p)+diagnostics.ProxyOf(p), remarkOn(needed, tried[i]))
	}
	return status
}

func verdictOf(needed bool, err error) string {
	switch {
	case errors.Is(err, errNotTried):
		return "?"
	case err == nil:
		return "open"
	case needed:
		return "FAILED"
	}
	return "closed"
}

// remarkOn is what there is to say of a port that was tried.
func remarkOn(needed bool, err error) string {
	switch {
	case err == nil && !needed:
		return ". Keep it closed to the Internet."
	case err == nil:
		return ""
	case needed || errors.Is(err, errNotTried):
		return ": " + err.Error()
	}
	return ", which this machine is not."
}

// serverAt reads the address of a server as people write it.
func serverAt(text string) (*url.URL, error) {
	if !strings.Contains(text, "://") {
		scheme := "http://"
		if strings.HasSuffix(text, ":443") {
			scheme = "https://"
		}
		text = scheme + text
	}
	base, err := url.Parse(strings.TrimRight(text, "/"))
	if err != nil || base.Hostname() == "" || base.Scheme != "http" && base.Scheme != "https" {
		return nil, fmt.Errorf("%q is not a server address; write --ports=https://n1.example.com:8080", text)
	}
	return base, nil
}

// portsAt asks another machine's server for its ports.
func portsAt(ctx context.Context, base *url.URL, token string) (httpapi.PortReport, error) {
	return dataOf[httpapi.PortReport](askAt(ctx, base, "/cluster/ports", token))
}

// tryFrom tries a port where those who need it are sent.
func tryFrom(ctx context.Context, base *url.URL, p httpapi.Port) error {
	if p.Name == "api" {
		return tryAPI(ctx, base, p.Reached)
	}
	address := p.Reached
	if address == "" {
		address = net.JoinHostPort(base.Hostname(), strconv.Itoa(p.Port))
	}
	if leadsHome(address, base) {
		return fmt.Errorf("The server names %s, which is every machine's own address. Set %s there.", address, p.Variables.Reached)
	}
	return tryPort(ctx, p, address)
}

// leadsHome says whether a server on another machine has named an address on loopback,
// which is that of whoever reads it.
func leadsHome(address string, server *url.URL) bool {
	return ipscope.IsLoopbackHost(ipscope.HostOf(address)) && !ipscope.IsLoopbackHost(server.Hostname())
}

// tryAPI asks where clients are sent: the address that was given answers already.
func tryAPI(ctx context.Context, base *url.URL, told string) error {
	if told == "" || told == base.Host+base.Path {
		return nil
	}
	if leadsHome(told, base) {
		return fmt.Errorf("Clients are sent to %s, which is their own machine. Set FJ_HOST there.", told)
	}
	at, err := url.Parse(base.Scheme + "://" + told)
	if err == nil {
		_, err = askAt(ctx, at, "/livez", "")
	}
	if err != nil {
		return fmt.Errorf("Clients are sent to %s (FJ_HOST). %w", told, err)
	}
	return nil
}

// askAt gets a page of a server on another machine.
func askAt(ctx context.Context, base *url.URL, path, token string) ([]byte, error) {
	return callAt(ctx, http.MethodGet, base, path, token, "")
}

// callAt makes a request to a server on another machine. body is JSON; "" for none.
func callAt(ctx context.Context, method string, base *url.URL, path, token, body string) ([]byte, error) {
	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true,
		DialContext: (&net.Dialer{Timeout: portLimit}).DialContext, // unlike the end of ctx, it says where
	}
	answer, status, err := fetch(ctx, transport, method, base.String()+path, token, []byte(body))
	switch {
	case err != nil:
		return nil, unreachable(base.Hostname(), err)
	case status == http.StatusUnauthorized:
		return nil, fmt.Errorf("The server at %s refuses the token. Set FJ_SERVER_API_TOKEN to the server's, or use --server-api-token.", base.Host)
	case status == http.StatusPermanentRedirect && base.Scheme == "http":
		return nil, fmt.Errorf("The server at %s redirects HTTP. Write its address with https://.", base.Host)
	case status == http.StatusNotFound:
		return nil, fmt.Errorf("The server at %s doesn't know %s: it is not a Fjord node.", base.Host, path)
	case status >= http.StatusMultipleChoices:
		return nil, fmt.Errorf("The server at %s answers %s with status %d: %s", base.Host, path, status, answer)
	}
	return answer, nil
}
