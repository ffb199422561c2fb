//go:build e2e

package browser

import (
	"path"
	"regexp"
	"slices"
	"sync"
	"testing"
)

// The causes of a rejoin (client/src/rejoin.ts). Other SDKs name none.
const (
	mediaFailed = "media-failed"
	networkLost = "network-lost"
	sessionLost = "session-lost"
	unreported  = "unreported"
	offerLost   = "offer-lost" // detected by random/livekit.js
)

var recoveryLine = regexp.MustCompile(`(?:Fjord|SDK): (?:joining again|negotiation failed) \(([a-z-]+)\)`)

// provoked has the causes that each test has declared, by its name.
var provoked sync.Map

// provokes declares the causes for which clients of a test and its subtests may join again, or fail
// a negotiation. Any other fails the test, because automatic recovery would otherwise hide the fault.
func provokes(t *testing.T, causes ...string) { provoked.Store(t.Name(), causes) }

// unprovoked returns the console lines that report a recovery with another cause.
func unprovoked(console, causes []string) (lines []string) {
	for _, line := range console {
		if match := recoveryLine.FindStringSubmatch(line); match != nil && !slices.Contains(causes, match[1]) {
			lines = append(lines, line)
		}
	}
	return lines
}

// checkRecoveries runs for every page at the end of its test.
func (b *bridge) checkRecoveries(t *testing.T, page int, name string) {
	var causes []string
	for test := t.Name(); test != "."; test = path.Dir(test) {
		if declared, ok := provoked.Load(test); ok {
			causes = append(causes, declared.([]string)...)
		}
	}
	for _, line := range unprovoked(b.console(t, page), causes) {
		t.Errorf("%s has recovered from a fault that the test did not provoke: %s", name, line)
	}
}
