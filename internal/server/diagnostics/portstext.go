package diagnostics

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/ipscope"
)

// PortsLine says shortly what firewalls have to let through.
func PortsLine(ports []httpapi.Port) string {
	clients, nodes := neededBy(httpapi.ForClients, ports), neededBy(httpapi.ForNodes, ports)
	text := "Clients need " + clients
	if nodes != "" {
		text += "; other nodes " + nodes
	}
	for _, p := range ports {
		if p.Open && p.For != httpapi.ForPrometheus {
			return text + "."
		}
	}
	return text + ". All are open to this machine only."
}

// neededBy lists ports in words, such as "TCP 8080 and UDP 50000".
func neededBy(who string, ports []httpapi.Port) string {
	var list []string
	protocol := ""
	for _, p := range ports {
		if needed := p.For == who && !sharesAPIPort(p) || who == httpapi.ForNodes && p.AlsoForNodes; !needed {
			continue
		}
		text := NumberOf(p)
		if p.Protocol != protocol {
			text = strings.ToUpper(p.Protocol) + " " + text
		}
		protocol = p.Protocol
		list = append(list, text+ProxyOf(p))
	}
	if n := len(list); n > 1 {
		list = []string{strings.Join(list[:n-1], ", ") + " and " + list[n-1]}
	}
	return strings.Join(list, "")
}

// ProxyOf names the address through which clients reach the API's port, if that is another one.
func ProxyOf(p httpapi.Port) string {
	if p.Name == "api" && toldElsewhere(p) {
		return " (through " + p.Reached + ")"
	}
	return ""
}

// toldElsewhere says whether clients are sent to another port than this one, such as
// that of a proxy.
func toldElsewhere(p httpapi.Port) bool {
	told, _, _ := strings.Cut(p.Reached, "/")
	if p.TLS && p.Port == 443 && told == ipscope.HostOf(told) {
		return false
	}
	return told != "" && !strings.HasSuffix(told, fmt.Sprintf(":%d", p.Port))
}

// NumberOf is a port's number, or what it will be chosen from.
func NumberOf(p httpapi.Port) string {
	switch {
	case p.Port != 0:
		return fmt.Sprint(p.Port)
	case p.Range == anyPort:
		return "any port"
	}
	return "one of " + p.Range
}

// PrintPorts shows ports, a line each.
func PrintPorts(w io.Writer, ports []httpapi.Port) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(table, "PORT\tNEEDED BY\tLISTENS ON\tOPEN TO\tVARIABLES")
	for _, p := range ports {
		listens, open := p.Listens, "this machine only"
		if listens == "" {
			listens = "all addresses"
		}
		if p.Open {
			open = "other machines"
		}
		_, _ = fmt.Fprintf(table, "%s %s\t%s\t%s\t%s\t%s, %s\n",
			strings.ToUpper(p.Protocol), NumberOf(p), NeederOf(p), listens, open, p.Variables.Port, p.Variables.Listens)
	}
	return table.Flush()
}

// NeederOf names the clients of a port.
func NeederOf(p httpapi.Port) string {
	switch p.For {
	case httpapi.ForNodes:
		return "other nodes"
	case httpapi.ForPrometheus:
		return "Prometheus"
	}
	who := p.For
	if p.AlsoForNodes {
		who += " and other nodes"
	}
	if sharesAPIPort(p) {
		who += " (TURN over " + strings.ToUpper(strings.TrimPrefix(p.Name, "media_")) + ")"
	}
	return who
}

// sharesAPIPort reports whether p is TURN on the HTTPS port, which needs no firewall rule of its own.
func sharesAPIPort(p httpapi.Port) bool {
	return strings.HasPrefix(p.Name, "media_") && p.Variables.Port == "FJ_PORT"
}

// FixPorts tells how to know beforehand which port to open.
func FixPorts(w io.Writer, ports []httpapi.Port) {
	for _, p := range ports {
		if p.Range == "" {
			continue
		}
		from := "one of " + p.Range
		if p.Range == anyPort {
			from = "any free one"
		}
		value := "9000"
		if p.Name == "media" {
			value = "50000-50000"
		}
		_, _ = fmt.Fprintf(w, "The server takes another %s port at each start, %s. To open just one: %s=%s\n",
			strings.ToUpper(p.Protocol), from, p.Variables.Port, value)
	}
}
