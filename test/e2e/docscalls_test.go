//go:build e2e

package e2e

import (
	"regexp"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

func TestDocsInvitePeople(t *testing.T) {
	place := testkit.NewPlace(t)
	terminal := testkit.Terminal{Host: place.Host}
	terminal.Serve(t, testkit.Doc(t, "docs/reference/config.md", "Development mode", 4)[0], "127.0.0.1:5002")
	links := terminal.Run(t, testkit.Doc(t, "docs/guides/meeting.md", "Create the links", 1)[0])
	mustMatch(t, "links", links, `Guests: http://127.0.0.1:5002/call#[\w-]{30,}\nHosts: +http://127.0.0.1:5002/call#[\w-]{30,}\n`)
	lines := testkit.Doc(t, "docs/guides/meeting.md", "Invite participants", 2)
	mustMatch(t, "room", terminal.Run(t, lines[0]), `"id":"standup"`)
	mustMatch(t, "invitation", terminal.Run(t, lines[1]), `{"data":{"expiresAt":"[0-9T:-]+Z","url":"http://[a-z0-9.]+:5002/call#[\w-]{30,}"}}\n?$`)

	added := terminal.Run(t, `curl -s -X POST -H "authorization: Bearer development" -H "content-type: application/json" -d '{"type":"webrtc"}' http://localhost:5002/room/standup/peer`)
	peer := regexp.MustCompile(`"id":"([^"]+)"`).FindStringSubmatch(added)
	if peer == nil {
		t.Fatal(added)
	}
	terminal.Run(t, "PEER="+peer[1]+"\n"+testkit.Doc(t, "docs/guides/meeting.md", "Remove a peer", 1)[0])
	mustMatch(t, "nobody is left", terminal.Run(t, `curl -s -H "authorization: Bearer development" http://localhost:5002/room/standup`), `"peers":\[\]`)

	moderated := terminal.Run(t, strings.Join(testkit.Doc(t, "docs/guides/meeting.md", "Decide who may speak", 3), "\n")+" && fjord api GET /room/standup")
	mustMatch(t, "permissions", moderated, `^{"data":.*"permissions":{"publishAudio":true,"publishScreen":false,"publishVideo":false,`)
}
