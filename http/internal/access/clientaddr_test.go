package access

import (
	"net/http"
	"testing"
)

func TestClientAddr(t *testing.T) {
	for _, c := range []struct{ remote, header, value, want string }{
		{"198.51.100.7:4000", "Host", "", "198.51.100.7"},
		{"[::ffff:10.0.0.9]:4000", "Host", "", "10.0.0.9"},
		{"127.0.0.1:4000", "X-Forwarded-For", "198.51.100.7, 10.0.0.1", "198.51.100.7"},
		{"127.0.0.1:4000", "X-Forwarded-For", "2001:db8::7", "2001:db8::7"},
		{"127.0.0.1:4000", "X-Real-Ip", "198.51.100.7", "198.51.100.7"},
		{"127.0.0.1:4000", "Forwarded", `for="[2001:db8::7]:4711";proto=https`, "2001:db8::7"},
		{"198.51.100.1:4000", "Forwarded", "for=unknown", "invalid IP"},
	} {
		r := &http.Request{RemoteAddr: c.remote, Header: http.Header{c.header: {c.value}}}
		got := ClientAddr(r).String()
		if got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
