package config

import (
	"log/slog"
	"strings"
)

func readProxyProtocolFrom(r *reader, v value) {
	for _, word := range list(v.text) {
		prefix, ok := parsePrefix(strings.Trim(word, "[]"))
		if !ok {
			r.problem(v.name, "Expected an IP address or a network, got: "+word,
				"set %s to the addresses that your proxies connect from, such as 127.0.0.1,10.0.0.0/24", v.name)
			return
		}
		if prefix.Bits() == 0 {
			r.note(slog.LevelWarn, v.name, v.name+" contains "+word+", so any client that reaches this node directly can claim any address")
		}
		r.c.ProxyProtocolFrom = append(r.c.ProxyProtocolFrom, prefix)
	}
}

func showProxyProtocolFrom(c Config) string {
	words := make([]string, len(c.ProxyProtocolFrom))
	for i, prefix := range c.ProxyProtocolFrom {
		words[i] = prefix.String()
	}
	return strings.Join(words, ",")
}
