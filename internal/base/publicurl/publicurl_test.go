package publicurl

import "testing"

func TestURL(t *testing.T) {
	for _, c := range []struct {
		policy                   Policy
		requested, address, want string
	}{
		{Policy{TLS: true}, "", "a.example:8443/socket", "https"},
		{Policy{}, "", "a.example/media/socket", "https"},
		{Policy{}, "", "[2001:db8::1]/socket", "https"},
		{Policy{Port: 80}, "", "a.example:443/socket", "https"},
		{Policy{Port: 80}, "", "a.example/socket", "http"},
		{Policy{}, "", "localhost:5002/socket", "http"},
		{Policy{}, "http", "a.example/call", "http"},
		{Policy{}, "https", "a.example:8080/call", "https"},
		{Policy{HTTPS: true}, "http", "a.example:8443/call", "https"},
		{Policy{HTTPS: true, Port: 80}, "", "a.example/call", "https"},
	} {
		if got := c.policy.URL(c.requested, c.address); got != c.want+"://"+c.address {
			t.Errorf("%+v: %s", c, got)
		}
	}
	if plain, secure := (Policy{}).WebSocketURL("a:1"), (Policy{}).WebSocketURL("a"); plain != "ws://a:1" || secure != "wss://a" {
		t.Errorf("websockets: %s and %s", plain, secure)
	}
}
