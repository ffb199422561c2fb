package config

import (
	"net/url"
	"strings"
)

// gcpURL is a variable that replaces one of Google's addresses. An empty value, which a compose file makes of an unset variable, replaces none.
func gcpURL(name, google, doc string, field func(c *Config) *string) Variable {
	read := func(r *reader, v value) {
		text := strings.TrimRight(strings.TrimSpace(v.text), "/")
		if text == "" {
			return
		}

		u, err := url.Parse(text)
		isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != ""
		if !isHTTP || u.User != nil || strings.ContainsAny(text, "?#") {
			r.problem(v.name, "The value must begin with http:// or https://, and have no password and no query.", "set %s to a URL such as %s, or unset it", v.name, google)
			return
		}
		*field(&r.c) = text
	}

	return Variable{
		Name: name, Ancestor: noAncestor, Type: "URL", Default: "`" + google + "`", Doc: doc,
		read: read, show: func(c Config) string { return *field(&c) },
	}
}
