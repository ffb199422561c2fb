package setup

import (
	"slices"
	"testing"
	"testing/fstest"
)

func TestNginxBlockListensWhereTheOtherSitesDo(t *testing.T) {
	const (
		debian  = "http { include /etc/nginx/conf.d/*.conf; include /etc/nginx/sites-enabled/*; }"
		enabled = "/etc/nginx/sites-enabled/zz-fjord.conf"
		confD   = "/etc/nginx/conf.d/zz-fjord.conf"
	)
	everywhere := []string{"80", "[::]:80"}

	for name, c := range map[string]struct {
		files          map[string]string
		file           string
		listens        []string
		namesAnAddress bool
	}{
		"no nginx": {nil, confD, everywhere, false},
		"a folder that nginx does not read": {
			map[string]string{"nginx.conf": "# include sites-enabled/*;", "sites-enabled/a": "listen 443 ssl;"}, confD, everywhere, false,
		},
		"only IPv4, in three spellings": {
			map[string]string{"nginx.conf": debian, "conf.d/zzz.conf": "listen *:443 ssl;", "sites-enabled/a": "server{listen 0.0.0.0:443 ssl http2;listen 80;listen 443 ssl;}"},
			enabled, []string{"80", "443 ssl"}, false,
		},
		"exact addresses": {
			map[string]string{"conf.d/a.conf": "listen 192.0.2.1:80; listen 192.0.2.1:80;\nlisten [2001:db8::1]:443 default_server ssl;"},
			confD, []string{"192.0.2.1:80", "[2001:db8::1]:443 ssl"}, true,
		},
		"no sites for clients": {
			map[string]string{"conf.d/a.conf": "listen 127.0.0.1:80; listen 8443 ssl; listen 443 quic; listen unix:/run/a; # listen 443 ssl;"},
			confD, everywhere, false,
		},
		"Fjord's own file, a later one and a hidden one": {
			map[string]string{"nginx.conf": debian, "sites-enabled/zz-fjord.conf": "listen 443 ssl;", "sites-enabled/zzz": "listen 443 ssl;", "sites-enabled/.a": "listen 443 ssl;"},
			enabled, everywhere, false,
		},
	} {
		folder := fstest.MapFS{}
		for file, text := range c.files {
			folder[file] = &fstest.MapFile{Data: []byte(text)}
		}

		sites := readNginxSites(folder)
		if sites.file() != c.file || !slices.Equal(sites.listens(false), c.listens) || sites.namesAnAddress() != c.namesAnAddress {
			t.Errorf("%s: %s has %q, and names an address: %t", name, sites.file(), sites.listens(false), sites.namesAnAddress())
		}
	}
}
