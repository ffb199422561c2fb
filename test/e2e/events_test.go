//go:build e2e

package e2e

import (
	"net/http"
	"regexp"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

func TestDocsBilling(t *testing.T) {
	terminal := testkit.Terminal{Host: testkit.NewPlace(t).Host, Dir: t.TempDir()}
	lines := testkit.Doc(t, "docs/guides/events.md", "Read the events", 3)
	terminal.Serve(t, lines[0], "127.0.0.1:5002")
	terminal.Run(t, lines[1])
	mustMatch(t, "the log", terminal.Run(t, lines[2]), `"type":"room_created".*"roomId":"demo".*"more":false,"missingNodes":\[\],"evictedUntil":null`)
	mustMatch(t, "the retry", terminal.Run(t, testkit.Doc(t, "docs/operate/monitoring.md", "Webhook backlogs", 1)[0]), `"waiting":0`)
}

// A crash ends only the room that is not persistent, and is reported once.
func TestCursorOutlastsCrashes(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	f := startIn(t, folder).WaitUp(t)
	f.MustPostRoom(t, `{"roomId":"kept","persistent":true}`)
	f.MustPostRoom(t, `{"roomId":"short-lived"}`)
	cursor := regexp.MustCompile(`"cursor":"([^"]+)"`).FindStringSubmatch(expect(t, f, http.StatusOK, "GET", "/events", ""))[1]
	testkit.Within(t, restartLimit, "the events are being written", func() bool {
		return regexp.MustCompile("short-lived").MatchString(expect(t, f, http.StatusOK, "GET", "/backup", ""))
	})
	// The copy may show a write that is not committed yet. An acknowledged change follows that write.
	expect(t, f, http.StatusCreated, "POST", "/room/kept/invitation", "")
	for range 2 {
		f.Kill(t)
		f = startIn(t, folder).WaitUp(t)
		mustMatch(t, "the new events", expect(t, f, http.StatusOK, "GET", "/events?after="+cursor, ""),
			`"events":\[{"id":"\w+","type":"room_crashed","timestamp":"[^"]+","data":{"reason":"node_lost","roomId":"short-lived"}}\]`)
	}
	expect(t, f, http.StatusBadRequest, "GET", "/events?after="+cursor[:len(cursor)-4], "")
}
