package testkit

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// published is an entry of ports: in a compose file; without an address before them
// Docker opens the ports to everybody, past the machine's firewall.
var published = regexp.MustCompile(`(?m)^\s+- "?((?:[\d.]+:)?\d+:\d+(?:/udp)?)"?`)

var secretVariable = regexp.MustCompile(`TOKEN|COOKIE|SECRET|KEY`)

// TestKnownTokensStayOnLoopback: what has a token or cookie that everybody can read here
// is published for this machine only.
func TestKnownTokensStayOnLoopback(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(Root(t), "compose", "*.yaml"))
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		ports := published.FindAllStringSubmatch(string(text), -1)
		if len(ports) == 0 {
			t.Errorf("%s publishes nothing", filepath.Base(file))
		}
		if strings.Contains(string(text), "env_file:") && !secretVariable.Match(text) {
			continue // its secrets are the operator's own
		}
		for _, port := range ports {
			if !strings.HasPrefix(port[1], "127.0.0.1:") {
				t.Errorf("%s publishes %s on all addresses", filepath.Base(file), port[1])
			}
		}
	}
}
