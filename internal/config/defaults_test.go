package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestMediaFollowsTheHost(t *testing.T) {
	for words, want := range map[string]string{
		"":                                          "[127.0.0.1] on 127.0.0.1",
		"HOST=localhost:8080":                       "[127.0.0.1] on 127.0.0.1",
		"IP=0.0.0.0 HOST=localhost:5001":            "[127.0.0.1] on 0.0.0.0",
		"IP=0.0.0.0 HOST=192.0.2.1:8080":            "[192.0.2.1] on 0.0.0.0",
		"IP=0.0.0.0 HOST=[2001:DB8::1]:8080":        "[2001:db8::1] on 0.0.0.0",
		"IP=0.0.0.0":                                "[0.0.0.0] on 0.0.0.0",
		"IP=192.0.2.1":                              "[192.0.2.1] on 0.0.0.0",
		"HOST=https://Call.example.com/media":       "[call.example.com] on 0.0.0.0",
		"WEBRTC_TURN_IP=127.0.0.1,192.0.2.2":        "[127.0.0.1 192.0.2.2] on 0.0.0.0",
		"HOST=a.example WEBRTC_TURN_IP=127.0.0.1":   "[127.0.0.1] on 127.0.0.1",
		"IP=0.0.0.0 WEBRTC_TURN_LISTEN_IP=10.0.0.2": "[0.0.0.0] on 10.0.0.2",
		"DOMAIN=a.example HOST=lb.example":          "[a.example] on 0.0.0.0",
		"IP=0.0.0.0 WEBRTC_USED=false":              "[] on invalid IP",
	} {
		c, err := loadWords(words)
		if got := fmt.Sprintf("%v on %s", c.WebRTC.Hosts(), c.WebRTC.TurnListenIP); err != nil || got != want {
			t.Errorf("%s: %s, want %s (%v)", words, got, want, err)
		}
	}
}

func TestOnlyATrialServesStreamsWithoutASignature(t *testing.T) {
	for _, c := range []struct {
		env      env
		required bool
	}{
		{realServer(nil), true},
		{realServer(env{"FJ_REQUIRE_SIGNED_URLS": "false"}), false},
		{nil, false},
		{env{"FJ_SERVER_API_TOKEN": "development"}, false},
		{env{"FJ_REQUIRE_SIGNED_URLS": "true"}, true},
	} {
		if got := mustLoad(t, c.env).RequireSignedURLs; got != c.required {
			t.Errorf("%v: %t", c.env, got)
		}
	}
}

func TestAPublicTokenKeepsForeignPagesOut(t *testing.T) {
	for _, c := range []struct {
		env    env
		checks bool
	}{
		{nil, true},
		{env{"FJ_SERVER_API_TOKEN": "development"}, true},
		{realServer(env{"FJ_SERVER_API_TOKEN_OLD": "development"}), true},
		{realServer(nil), false},
	} {
		if got := mustLoad(t, c.env).RESTChecksOrigin(); got != c.checks {
			t.Errorf("%v: %t", c.env, got)
		}
	}
}

func TestAClusterCertifiesItsAddresses(t *testing.T) {
	const cluster = "CLUSTER_SERVERS=192.0.2.1,192.0.2.2 CLUSTER_SECRET=c41d8f09b27e5a63d0f94b18e72c6a35 "
	for words, want := range map[string]bool{
		cluster + "DOMAIN=a.example":                      true,
		cluster + "DOMAIN=a.example ACME_ADDRESSES=false": false,
		cluster + "DOMAIN=a.example HTTPS=proxy":          false,
		cluster + "DOMAIN=a.example WEBRTC_USED=false":    false,
		cluster + "DOMAIN=192.0.2.1 HTTPS=acme":           false,
		"DOMAIN=a.example":                                false,
	} {
		c, err := loadWords(words)
		if err != nil || c.ACME.Addresses != want {
			t.Errorf("%s: %t, %v", strings.TrimPrefix(words, cluster), c.ACME.Addresses, err)
		}
	}
}

// The nodes must not take an empty list for the default, which sends a topic.
func TestEmptyTopicsDifferFromTheDefault(t *testing.T) {
	const name = "FJ_WEBHOOK_TOPICS"
	marks := map[Secret]bool{}
	for _, e := range []env{nil, {name: ""}, {name: "sip"}} {
		marks[mustLoad(t, e).ClusterWide()[name]] = true
	}
	if len(marks) != 3 {
		t.Errorf("%d different values", len(marks))
	}
}

func TestEmptyFileIsNoGossipSecret(t *testing.T) {
	_, _, err := Load(testSystem(realServer(env{"FJ_DIST_ENABLED": "true", "FJ_DIST_GOSSIP_SECRET_FILE": "/text/"})), nil)
	if err == nil || !strings.Contains(err.Error(), "FJ_DIST_GOSSIP_SECRET_FILE: The value is empty") {
		t.Error(err)
	}
}
