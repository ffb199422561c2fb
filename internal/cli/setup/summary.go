package setup

import (
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"

	"github.com/fjord-media/fjord/internal/config"
)

// Summary is what the user must know and do after the file is written.
type Summary struct {
	Plan
	Start         string // the command that applies the settings
	MissingFFmpeg bool
}

// Print writes the steps in the order in which the user takes them.
func (s Summary) Print(w io.Writer) {
	say := func(format string, args ...any) { _, _ = fmt.Fprintf(w, "\n"+format+"\n", args...) }
	c := s.Config
	if s.Fresh {
		say("Your backend and the dashboard need this token:\n\n    FJ_SERVER_API_TOKEN=%s", string(c.ServerAPIToken))
	}
	say("Open TCP %s and UDP port %d to your clients.", ports(s.clientPorts()), c.WebRTC.TurnPortMin)
	if len(c.Dist.Servers) > 0 {
		say("Between the servers, open TCP %s and UDP port %d. Keep 4369 and %d closed to everyone else.", ports(nodePorts(c)), c.WebRTC.TurnPortMin, c.Dist.MinPort)
		if c.HTTPS == config.HTTPSProxy {
			say("Each server needs its own reverse proxy on port 443, set up like this server's. " +
				"When the name has several addresses, certbot must validate it by DNS, or each server needs a copy of one certificate.")
		}
	}
	switch {
	case s.NeedsProxy:
		if s.TookProxy {
			say("Another program has port 443, so Fjord will run behind it.")
		}
		say("%s", s.proxySteps())
	case s.Untrusted != "":
		say("Browsers warn of this server's self-signed certificate. %s.", s.Untrusted)
	case !s.Fresh:
	case c.ACME.Used() && isAddress(c.Domain):
		say("Fjord obtains a certificate for %s, and accepts the CA's terms for you.", c.Domain)
	case c.ACME.Used():
		say("Point %s at this server. Fjord then obtains a certificate, and accepts the CA's terms for you.", c.Domain)
	case c.HTTPS == config.HTTPSSelfSigned:
		say("Each browser must open https://%s once, and accept the self-signed certificate.", c.Host)
		if isPublicAddress(c.Domain) {
			say("For a certificate that browsers trust, delete the file, and run this command again with --https=acme. That needs port 443.")
		}
	}
	if c.CheckOrigin.Mode == config.OriginHost {
		say("Only Fjord's own pages can join calls. To allow yours, run this command again with --app=https://app.example.com. After --print, add FJ_CHECK_ORIGIN to the file instead.")
	}
	if s.Obstacle != "" {
		say("%s", s.Obstacle)
	}
	if s.MissingFFmpeg {
		say("ffmpeg is not installed. Without it, a recording has no video of the whole meeting, and a stream shows one participant.")
	}
	when := "Then"
	if len(c.Dist.Servers) > 0 {
		say("%s", otherServers(c))
		when = "First"
	}
	say("%s run this command, and open https://%s/dashboard:\n\n    %s", when, c.Host, s.Start)
}

// otherServers leaves the address records to the end, so that no client is sent to a server that does not run yet.
func otherServers(c config.Config) string {
	steps := "When this server runs, install Fjord on the others, copy the finished file to the same place on each, and start them. " +
		"Keep the copies private and unchanged."
	if c.Domain == "" || net.ParseIP(c.Domain) != nil {
		return steps + " `fjord check --peers` then lists all servers."
	}
	return steps + fmt.Sprintf(" When `fjord check --peers` lists all servers, give %s an address record for each, or point it at your load balancer.", c.Domain)
}

func (s Summary) clientPorts() []string {
	c := s.Config
	plainHTTP := c.RedirectPort
	if s.NeedsProxy && s.certbotCanHelp() {
		plainHTTP = 80
	}
	return numbers(httpsPort(c), plainHTTP, c.WebRTC.TurnTCPPort, c.WebRTC.TurnTLSPort)
}

func nodePorts(c config.Config) []string {
	return numbers(httpsPort(c), c.WebRTC.TurnTLSPort, 4369, c.Dist.MinPort)
}

func httpsPort(c config.Config) int {
	if c.HTTPS == config.HTTPSProxy {
		return 443
	}
	return c.Port
}

// numbers leaves out the ports that are not in use.
func numbers(ports ...int) (list []string) {
	for _, port := range ports {
		if port != 0 {
			list = append(list, strconv.Itoa(port))
		}
	}
	return list
}

func ports(list []string) string {
	if last := len(list) - 1; last > 0 {
		return "ports " + strings.Join(list[:last], ", ") + " and " + list[last]
	}
	return "port " + list[0]
}
