package config

import "testing"

func TestMediaHosts(t *testing.T) {
	for text, want := range map[string]struct{ ip, hosts string }{
		"192.0.2.1":                    {ip: "192.0.2.1"},
		"192.0.2.1, [2001:DB8::1],":    {ip: "192.0.2.1", hosts: "192.0.2.1,2001:db8::1"},
		"Media.example.com.":           {hosts: "media.example.com"},
		"media.example.com 10.0.0.2\n": {ip: "10.0.0.2", hosts: "media.example.com,10.0.0.2"},
	} {
		if w := mustLoad(t, withDomain(env{"FJ_WEBRTC_TURN_IP": text})).WebRTC; showAddr(w.TurnIP) != want.ip || w.TurnHosts != want.hosts {
			t.Errorf("%q: %v, %q", text, w.TurnIP, w.TurnHosts)
		}
	}
	for _, text := range []string{",", "127.1", "192.0.2.256", "192.0.2.1:50000", "192.0.2.1/24", "https://example.com", "192.0.2.1,x"} {
		if _, _, err := Load(testSystem(withDomain(env{"FJ_WEBRTC_TURN_IP": text})), nil); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
