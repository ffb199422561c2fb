package setup

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/fjord-media/fjord/internal/base/ipscope"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/server"
)

// Request is what the user has typed.
type Request struct {
	Name    string // of the server; it may be empty if the file has one
	HTTPS   string
	Apps    []string // origins
	Servers string
}

// Plan is what to add to a file.
type Plan struct {
	// Text has the new lines, with their comments. It is empty if the file needs none.
	Text string
	// Config is what the server will make of the whole file.
	Config config.Config
	// Warnings are those that the server will log about the whole file.
	Warnings []config.Note
	// Fresh says that the file had no API token, so no backend depends on it yet.
	Fresh bool
	// TookProxy says that the proxy was chosen because port 443 is taken.
	TookProxy bool
	// NeedsProxy says that the user has yet to set up the reverse proxy, or has asked for one.
	NeedsProxy bool
	// NoIPv6 is that of the Machine.
	NoIPv6 bool
	nginx  nginxSites
	// Obstacle says why the server may be unable to open its port.
	Obstacle string
	// Untrusted says how to replace a self-signed certificate that the name does not need.
	Untrusted string
}

// planner collects the additions.
type planner struct {
	Plan
	machine Machine
	env     map[string]string
}

// New plans the additions to a file with the given variables. It changes none of them.
func New(r Request, existing map[string]string, m Machine) (Plan, error) {
	p := &planner{machine: m, env: maps.Clone(existing)}
	p.Fresh = !p.has("FJ_SERVER_API_TOKEN")
	name, err := p.setName(unquote(r.Name))
	if err == nil {
		err = p.setHTTPS(unquote(r.HTTPS), name)
	}
	if err != nil {
		return Plan{}, err
	}
	p.add("FJ_SERVER_API_TOKEN", randomHex(), "Your backend sends this secret with its requests, and the dashboard asks for it.")
	if err := errors.Join(p.setApps(r.Apps), p.setServers(unquote(r.Servers))); err != nil {
		return Plan{}, err
	}
	if p.Fresh { // a backend that is in use has no use for keys that it does not know
		p.add("FJ_JOIN_KEY", randomHex(), "Your backend signs join tokens with this secret.")
		p.add("FJ_WEBHOOK_SECRET", "whsec_"+base64.StdEncoding.EncodeToString(randomBytes()), "Your backend verifies webhooks with this secret.")
	}

	p.Config, p.Warnings, err = p.load(p.env)
	if err == nil {
		err = server.Refusal(context.Background(), p.Config)
	}
	if err != nil {
		return Plan{}, fmt.Errorf("the server would refuse these settings:\n%w", err)
	}
	p.Warnings = slices.DeleteFunc(p.Warnings, func(n config.Note) bool { return n.Level < slog.LevelWarn })

	if p.Config.HTTPS == config.HTTPSProxy {
		lacksLocalProxy := p.Config.IP.IsLoopback() && !m.PortTaken(443)
		p.NeedsProxy = p.Fresh || r.HTTPS != "" || lacksLocalProxy
		p.NoIPv6, p.nginx = m.NoIPv6, readNginxSites(m.Nginx)
	}
	isSelfSignedCluster := p.Config.HTTPS == config.HTTPSSelfSigned && len(p.Config.Dist.Servers) > 0
	if isSelfSignedCluster && isAddress(name) {
		return Plan{}, errors.New("a cluster needs a DNS name, because browsers would refuse each further server's self-signed certificate")
	}
	if isSelfSignedCluster {
		return Plan{}, errors.New("a cluster cannot use FJ_HTTPS=self-signed, because browsers would refuse each further server's certificate: " +
			"remove that setting to get a certificate from a CA, or replace it with FJ_SSL_CERT_PATH and FJ_SSL_KEY_PATH")
	}
	if r.Servers != "" && p.Config.ACME.Used() && isAddress(name) {
		return Plan{}, errors.New("a cluster needs a DNS name, because an address leads to only one of its servers")
	}
	return p.Plan, nil
}

func randomBytes() []byte {
	b := make([]byte, 32)
	_, _ = rand.Read(b) // it never fails
	return b
}

func randomHex() string { return hex.EncodeToString(randomBytes()) }

// has reports whether the file sets a variable in any of its spellings.
func (p *planner) has(name string) bool {
	return slices.ContainsFunc([]string{name, "JF_" + strings.TrimPrefix(name, "FJ_"), name + "_FILE"}, func(spelling string) bool {
		_, ok := p.env[spelling]
		return ok
	})
}

// add leaves a variable that the file sets as it is. No value needs quotes, which Docker would keep.
func (p *planner) add(name, value, comment string) {
	if !p.has(name) {
		p.env[name] = value
		p.Text += "\n# " + comment + "\n" + name + "=" + value + "\n"
	}
}

func (p *planner) load(env map[string]string) (config.Config, []config.Note, error) {
	sys := config.Env(env)
	sys.ReadFile = p.machine.ReadFile
	sys.LookupIPv4 = p.machine.LookupIPv4
	sys.Environ = func() (lines []string) {
		for _, name := range slices.Sorted(maps.Keys(env)) {
			lines = append(lines, name+"="+env[name])
		}
		return lines
	}
	return config.Load(sys, nil)
}

// read interprets one variable as the server does. Its error lacks the advice, which would name the variable.
func (p *planner) read(name, text string) (config.Config, error) {
	c, _, err := p.load(map[string]string{
		"FJ_DOMAIN": "call.example.com", "FJ_HTTPS": config.HTTPSProxy, "FJ_SERVER_API_TOKEN": "token", "FJ_CLUSTER_SECRET": randomHex(), name: text,
	})
	if problems, ok := errors.AsType[config.Problems](err); ok {
		return c, errors.New(strings.TrimSuffix(problems[0].Message, "."))
	}
	return c, err
}

func conflict(name, has, wanted string) error {
	return fmt.Errorf("the file already has %s=%s, and fjord init changes no setting. Edit that line to use %s", name, has, wanted)
}

func (p *planner) setName(typed string) (string, error) {
	stored, has := p.env["FJ_DOMAIN"]
	switch {
	case !has && !p.Fresh:
		return "", errors.New("the file describes a server without FJ_DOMAIN, which a name would change. Edit it yourself, or write a new one with --env-file")
	case !has && strings.TrimSpace(typed) == "":
		return "", errors.New("the server's DNS name or IP address is missing, as in: fjord init call.example.com")
	}
	c, err := p.read("FJ_DOMAIN", cmp.Or(typed, stored))
	if err != nil {
		return "", fmt.Errorf("%w. Give the server's DNS name or IP address, such as call.example.com", err)
	}
	if old, _ := p.read("FJ_DOMAIN", stored); has && old.Domain != c.Domain {
		return "", fmt.Errorf("%w%s. Or delete the file to start over, with new secrets", conflict("FJ_DOMAIN", stored, c.Domain), p.httpsEdits(c.Domain))
	}
	p.add("FJ_DOMAIN", c.Domain, "Clients reach this server at this name or address.")
	return c.Domain, nil
}

// httpsEdits continues the advice to change FJ_DOMAIN with the other lines that do not fit the new name.
func (p *planner) httpsEdits(name string) string {
	stored, _ := p.read("FJ_HTTPS", cmp.Or(p.env["FJ_HTTPS"], config.HTTPSACME))
	certifiable := p.certifiable(name)
	switch {
	case stored.HTTPS == config.HTTPSProxy:
		return ", and give your reverse proxy that name and a certificate for it"
	case p.has("FJ_SSL_CERT_PATH"):
		return ", and put a certificate for it into FJ_SSL_CERT_PATH"
	case stored.HTTPS == config.HTTPSSelfSigned && certifiable:
		return ". " + trustedCertificateEdits(p.env, p.machine.PortTaken(443))
	case stored.HTTPS != config.HTTPSSelfSigned && isPublicAddress(name):
		return ", and set FJ_HTTPS=self-signed, or FJ_HTTPS=acme for a certificate that browsers trust"
	case stored.HTTPS != config.HTTPSSelfSigned && !certifiable:
		return ", and set FJ_HTTPS=self-signed, because no public CA certifies it"
	}
	return ""
}

// trustedCertificateEdits says how to undo what setHTTPS writes for a self-signed certificate.
func trustedCertificateEdits(env map[string]string, portTaken bool) string {
	const purpose = "For a certificate that browsers trust, "
	if portTaken {
		return purpose + "change FJ_HTTPS=self-signed to FJ_HTTPS=proxy, and run this command with --https=proxy"
	}

	lines := []string{"FJ_HTTPS=self-signed"}
	for _, name := range []string{"FJ_PORT", "FJ_REDIRECT_PORT"} {
		if env[name] != "" {
			lines = append(lines, name+"="+env[name])
		}
	}
	return purpose + "delete " + strings.Join(lines, " and ")
}

// certifiable reports whether the server's CA may issue a certificate for a name.
func (p *planner) certifiable(name string) bool {
	return !isAddress(name) && (!isPrivateName(name) || p.has("FJ_ACME_DIRECTORY"))
}

func isAddress(name string) bool {
	_, err := netip.ParseAddr(name)
	return err == nil
}

func isPublicAddress(name string) bool {
	address, err := netip.ParseAddr(name)
	return err == nil && ipscope.IsPublic(address)
}

func (p *planner) setHTTPS(typed, name string) error {
	var mode string
	if typed != "" {
		c, err := p.read("FJ_HTTPS", typed)
		if err != nil {
			return fmt.Errorf("--https: %w", err)
		}
		mode = c.HTTPS
	}
	if mode == config.HTTPSACME && isAddress(name) && !isPublicAddress(name) {
		return fmt.Errorf("--https=acme: %s is a private address, and CAs certify only public ones. "+
			"Give the server's public address, or omit the flag for a self-signed certificate", name)
	}
	if !p.Fresh || p.has("FJ_HTTPS") {
		stored, has := p.env["FJ_HTTPS"]
		old, _ := p.read("FJ_HTTPS", cmp.Or(stored, config.HTTPSACME))
		if mode == "" && old.HTTPS == config.HTTPSSelfSigned && p.certifiable(name) {
			p.Untrusted = trustedCertificateEdits(p.env, p.machine.PortTaken(443))
		}
		switch {
		case mode == "" || mode == old.HTTPS:
			return nil
		case has:
			return conflict("FJ_HTTPS", stored, mode)
		}
		return fmt.Errorf("the server of this file serves HTTPS itself, and fjord init does not change that. Add the line FJ_HTTPS=%s yourself", mode)
	}
	taken := p.machine.PortTaken(443)
	switch {
	case mode != "", p.has("FJ_SSL_CERT_PATH"):
	case !p.certifiable(name):
		mode = config.HTTPSSelfSigned
	case !p.has("FJ_PORT") && taken:
		if p.machine.FjordHas != nil && p.machine.FjordHas(443) {
			return errors.New("another Fjord server has port 443. Stop it first; `ss -ltnp sport = 443` shows its process")
		}
		mode, p.TookProxy = config.HTTPSProxy, true
	}
	if mode == config.HTTPSACME && isAddress(name) {
		p.add("FJ_HTTPS", mode, "A CA certifies the address.")
	}
	switch mode {
	case config.HTTPSProxy:
		p.add("FJ_HTTPS", mode, "A reverse proxy on this machine provides HTTPS.")
		p.add("FJ_PORT", p.freePort(8080), "The proxy passes requests to this port.")
	case config.HTTPSSelfSigned:
		p.add("FJ_HTTPS", mode, "Fjord signs its own certificate, of which browsers warn.")
		if !p.machine.LowPorts || taken {
			p.add("FJ_PORT", p.freePort(8443), "Port 443 is taken, or needs root.")
			p.add("FJ_REDIRECT_PORT", "0", "Port 80 is not used.")
		}
	default:
		p.Obstacle = p.obstacle(taken)
		return nil
	}
	// Not 50000 as for UDP: an outgoing connection could have that port when the server starts.
	p.add("FJ_WEBRTC_TURN_TCP_PORT", p.freePort(3478), "This port carries the media of clients whose network blocks UDP.")
	return nil
}

// obstacle is Plan.Obstacle for a server that provides HTTPS on the default port.
func (p *planner) obstacle(taken bool) string {
	switch {
	case p.has("FJ_PORT"):
	case taken:
		return "Another program has port 443. Stop it before you start Fjord."
	case !p.machine.LowPorts:
		return "Port 443 needs root, or the service that `make install` and the Debian package provide."
	}
	return ""
}

// isPrivateName reports whether no public CA certifies a name.
func isPrivateName(name string) bool { return !ipscope.IsPublicHost(name) }

func (p *planner) freePort(first int) string {
	port := first
	for port < first+100 && p.machine.PortTaken(port) {
		port++
	}
	return strconv.Itoa(port)
}

func (p *planner) setApps(typed []string) error {
	origins, err := parseOrigins(typed)
	if err != nil || len(origins) == 0 {
		return err
	}
	value := strings.Join(origins, ",")
	if stored := cmp.Or(p.env["FJ_CHECK_ORIGIN"], p.env["JF_CHECK_ORIGIN"]); p.has("FJ_CHECK_ORIGIN") {
		listed := splitList(stored)
		missing := slices.DeleteFunc(slices.Clone(origins), func(origin string) bool { return slices.Contains(listed, origin) })
		if old, _ := p.read("FJ_CHECK_ORIGIN", stored); old.CheckOrigin.Mode == config.OriginList {
			value = strings.Join(append(listed, missing...), ",") // the advice must not lock out a listed site
		}
		if len(missing) > 0 {
			return conflict("FJ_CHECK_ORIGIN", stored, value)
		}
	}
	p.add("FJ_CHECK_ORIGIN", value, "The pages of these sites may join calls, besides Fjord's own.")
	return nil
}

func (p *planner) setServers(typed string) error {
	if typed == "" {
		return nil
	}
	c, err := p.read("FJ_CLUSTER_SERVERS", typed)
	if err != nil {
		return fmt.Errorf("--servers: %w", err)
	}
	value := strings.Join(c.Dist.Servers, ",")
	if stored, has := p.env["FJ_CLUSTER_SERVERS"]; has {
		if old, _ := p.read("FJ_CLUSTER_SERVERS", stored); !slices.Equal(old.Dist.Servers, c.Dist.Servers) {
			return conflict("FJ_CLUSTER_SERVERS", stored, value)
		}
	}
	p.add("FJ_CLUSTER_SERVERS", value, "These servers form a cluster. Each gets a copy of this file.")
	p.add("FJ_CLUSTER_SECRET", randomHex(), "The servers authenticate each other and encrypt their connections with this secret.")
	return nil
}
