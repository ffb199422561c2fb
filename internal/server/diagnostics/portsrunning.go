package diagnostics

import (
	"context"
	"strings"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/ipscope"
)

// Ports lists the ports of the running server: of each range, the one that it has taken.
func (s *Reporter) Ports(ctx context.Context) httpapi.PortReport {
	cfg := s.in.Config
	if s.in.Addresses != nil {
		cfg.WebRTC.TurnIP = s.in.Addresses.Advertised()[0]
	}
	report := httpapi.PortReport{Ports: ConfiguredPorts(cfg)}
	if s.in.Node != nil {
		report.Node = s.in.Node.Name()
	}
	for i := range report.Ports {
		s.observe(ctx, &report.Ports[i])
	}
	return report
}

// observe replaces what the configuration says of a port by what is the case.
func (s *Reporter) observe(ctx context.Context, p *httpapi.Port) {
	switch p.Name {
	case "media":
		p.Port = int(s.in.Media.MediaAddr().Port())
		p.Reached = joined(ipscope.HostOf(p.Reached), p.Port)
	case "media_tls":
		if s.in.TLSName != "" {
			p.Reached = joined(s.in.TLSName, p.Port)
		}
	case "distribution":
		p.Port = s.in.Node.Port()
		p.Reached = joined(hostOfNode(s.in.Node.Name()), p.Port)
		s.observeLoopback(p)
	case "epmd": // maybe that of another program
		p.Reached = joined(hostOfNode(s.in.Node.Name()), p.Port)
		s.observeLoopback(p)
		p.Open = p.Open && !refusedAtAll(ctx, ownAddresses(ctx), p.Port)
	}
}

// observeLoopback heeds that a node whose host name leads to loopback stays there.
func (s *Reporter) observeLoopback(p *httpapi.Port) {
	if s.in.Node.OnLoopback() && p.Open {
		p.Listens, p.Open = "127.0.0.1", false
	}
}

// hostOfNode is the part of a node's name behind the @.
func hostOfNode(name string) string {
	_, host, _ := strings.Cut(name, "@")
	return host
}
