package closereason

import (
	"strings"
	"testing"
)

// These are the texts of release 0.7.0.
func TestOf(t *testing.T) {
	for text, want := range map[string]string{
		"Peer removed":                        Removed,
		"Peer removed: Moved":                 Removed,
		"Room stopped":                        RoomStopped,
		"Moved":                               Moved,
		"Moved, connect again":                Moved,
		"Moved, connect to b:8080":            Moved,
		"Node lost, connect again":            NodeLost,
		"Server restarts, connect again":      Restart,
		"Connection timed out, connect again": TimedOut,
		"peer already connected":              "",
		"":                                    "",
	} {
		if got := Of(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestMovedTo(t *testing.T) {
	longest := strings.Repeat("a", 105)
	for address, want := range map[string]string{
		"":            "Moved, connect again",
		"b:8080":      "Moved, connect to b:8080",
		longest:       "Moved, connect to " + longest,
		longest + "a": "Moved, connect again",
	} {
		if got := MovedTo(address); got != want {
			t.Errorf("%q: %q, want %q", address, got, want)
		}
	}
}
