package setup

import (
	"io/fs"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"
)

const (
	nginxFolder = "/etc/nginx"

	// nginx reads its files in the order of their names, and the first site on an address is the default there.
	nginxFileName = "zz-fjord.conf"
)

var (
	nginxComment      = regexp.MustCompile(`#.*`)
	nginxListen       = regexp.MustCompile(`(?:^|[\s{;])listen\s+([^\s;]+)([^;]*)`)
	nginxSitesEnabled = regexp.MustCompile(`include\s+\S*sites-enabled/`)
)

// nginxSites is what the printed block must know of the sites that nginx already serves.
//
// The block listens exactly where they do. nginx prefers an exact address to a wildcard, so on fewer addresses
// Fjord's name would lead to another site. On more, Fjord would be the default site there.
type nginxSites struct {
	sitesEnabled bool     // Debian's layout, in which that folder is read after conf.d
	http, https  []string // addresses as `listen` takes them
}

// readNginxSites reads the files that come before Fjord's. Only those can provide the certificate that nginx
// demands of the first site on an HTTPS address.
func readNginxSites(folder fs.FS) (sites nginxSites) {
	if folder == nil {
		return sites
	}

	_, err := fs.Stat(folder, "sites-enabled")
	sites.sitesEnabled = err == nil && nginxSitesEnabled.MatchString(nginxText(folder, "nginx.conf"))

	files, _ := fs.Glob(folder, "conf.d/*.conf") // the patterns are valid
	if sites.sitesEnabled {
		enabled, _ := fs.Glob(folder, "sites-enabled/[^.]*")
		files = append(files, enabled...)
	}

	for _, file := range files {
		if path.Join(nginxFolder, file) >= sites.file() {
			break
		}
		for _, listen := range nginxListen.FindAllStringSubmatch(nginxText(folder, file), -1) {
			sites.add(listen[1], strings.Fields(listen[2]))
		}
	}
	return sites
}

// nginxText is empty for a file that cannot be read.
func nginxText(folder fs.FS, file string) string {
	text, _ := fs.ReadFile(folder, file)
	return nginxComment.ReplaceAllString(string(text), "")
}

func (n *nginxSites) add(address string, parameters []string) {
	if !strings.ContainsAny(address, ".:*") {
		address = "*:" + address
	}

	parsed, err := netip.ParseAddrPort(strings.Replace(address, "*", "0.0.0.0", 1))
	if err != nil || parsed.Addr().IsLoopback() {
		return
	}

	// nginx refuses two spellings of one address in a block.
	address = strings.TrimPrefix(parsed.String(), "0.0.0.0:")
	switch {
	case parsed.Port() == 80 && !slices.Contains(n.http, address):
		n.http = append(n.http, address)
	case parsed.Port() == 443 && slices.Contains(parameters, "ssl") && !slices.Contains(n.https, address):
		n.https = append(n.https, address)
	}
}

func (n nginxSites) file() string {
	if n.sitesEnabled {
		return path.Join(nginxFolder, "sites-enabled", nginxFileName)
	}
	return path.Join(nginxFolder, "conf.d", nginxFileName)
}

// listens has the arguments of the block's `listen` lines.
func (n nginxSites) listens(noIPv6 bool) []string {
	lines := slices.Clone(n.http)
	if len(lines) == 0 {
		lines = append(lines, "80")
		if !noIPv6 {
			lines = append(lines, "[::]:80")
		}
	}

	for _, address := range n.https {
		lines = append(lines, address+" ssl")
	}
	return lines
}

func (n nginxSites) namesAnAddress() bool {
	return slices.ContainsFunc(slices.Concat(n.http, n.https), func(address string) bool {
		parsed, err := netip.ParseAddrPort(address)
		return err == nil && !parsed.Addr().IsUnspecified()
	})
}
