package setup

import (
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"

	"github.com/fjord-media/fjord/config"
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
	say("Open TCP %s and UDP port %d to your clients.", ports(clientPorts(c)), c.WebRTC.TurnPortMin)
	if len(c.Dist.Servers) > 0 {
		say("Between the servers, open TCP %s and UDP port %d. Keep 4369 and %d closed to everyone else.", ports(nodePorts(c)), c.WebRTC.TurnPortMin, c.Dist.MinPort)
		if c.HTTPS == config.HTTPSProxy {
			say("Each server needs its own reverse proxy on port 443, set up like this server's.")
		}
	}
	switch {
	case !s.Fresh:
	case c.ACME.Used():
		say("Point %s at this server. Fjord then obtains a certificate, and accepts the CA's terms for you.", c.Domain)
	case c.HTTPS == config.HTTPSSelfSigned:
		say("Each browser must open https://%s once, and accept the self-signed certificate.", c.Host)
	case c.HTTPS == config.HTTPSProxy:
		if s.TookProxy {
			say("Another program has port 443, so Fjord will run behind it.")
		}
		say("%s", proxyBlocks(c))
	}
	if c.CheckOrigin.Mode == config.OriginHost {
		say("Only Fjord's own pages can join calls. To allow yours, run this command again with --app=https://app.example.com. After --print, add FJ_CHECK_ORIGIN to the file instead.")
	}
	if len(s.Omitted) > 0 {
		say("Your backend may rely on the present behavior, so these recommended settings were not added: %s. `fjord init --print %s` shows them.",
			strings.Join(s.Omitted, ", "), c.Domain)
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

func clientPorts(c config.Config) []string {
	return numbers(httpsPort(c), c.RedirectPort, c.WebRTC.TurnTCPPort, c.WebRTC.TurnTLSPort)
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

func proxyBlocks(c config.Config) string {
	return fmt.Sprintf(`For nginx, save this as /etc/nginx/conf.d/fjord.conf with the paths of your certificate, and reload nginx:

    server {
        listen 443 ssl;
        listen [::]:443 ssl;
        server_name %[1]s;
        ssl_certificate /etc/letsencrypt/live/%[1]s/fullchain.pem;
        ssl_certificate_key /etc/letsencrypt/live/%[1]s/privkey.pem;
        location / {
            proxy_pass http://%[2]s;
            proxy_http_version 1.1;
            proxy_set_header Host $host;
            proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
            proxy_set_header Upgrade $http_upgrade;
            proxy_set_header Connection "upgrade";
            proxy_read_timeout 1h;
        }
    }

For Caddy, add this to the Caddyfile instead:

    %[3]s {
        reverse_proxy %[2]s
    }`, c.Domain, net.JoinHostPort(c.IP.String(), strconv.Itoa(c.Port)), c.Host)
}
