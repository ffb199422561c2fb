//go:build e2e

package e2e

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// printedValue is the value of a line "Name: value".
func printedValue(t *testing.T, name, printed string) string {
	t.Helper()
	match := regexp.MustCompile(`(?m)^` + name + `: +(\S+)`).FindStringSubmatch(printed)
	if match == nil {
		t.Fatalf("no %s in %s", name, printed)
	}
	return match[1]
}

func TestDocsProjects(t *testing.T) {
	root, _ := testkit.Terminal{Host: testkit.NewPlace(t).Host}.ServeRecommended(t)
	create := testkit.Doc(t, "docs/guides/projects.md", "Create a project", 1)[0]
	created := root.Run(t, strings.Replace(create, "https://clinic-a.example", "http://127.0.0.1:1", 1))
	id, secret := printedValue(t, "Project", created), printedValue(t, "Secret", created)

	root.Env = append(root.Env, "SECRET="+secret)
	requests := testkit.Doc(t, "docs/guides/projects.md", "Use its key", 2)
	mustMatch(t, "the room", root.Run(t, requests[0]), `"id":"`+id+`--talk"`)
	mustMatch(t, "the link", root.Run(t, requests[1]), `"url":"http`)

	keys := testkit.Doc(t, "docs/guides/projects.md", "Add and revoke keys", 3)
	added := printedValue(t, "Key", root.Run(t, keys[0]))
	mustMatch(t, "the key for support", root.Run(t, keys[1]), `For: +the whole server, read-only`)
	mustMatch(t, "the project's keys", root.Run(t, "fjord key list clinic-a"), added+` +full +\S+ +"backend"`)
	mustMatch(t, "the revocation", root.Run(t, strings.Replace(keys[2], "fjk_k3j7d2m5xq4z", added, 1)), added+" is revoked")

	mustMatch(t, "the change", root.Run(t, "fjord project set clinic-a --rooms=20 --peers=none"), `Rooms: +20\nPeers: +no limit\n`)
	logo := filepath.Join(testkit.Root(t), "internal/base/brand/testdata/alpha-33.webp")
	branded := root.Run(t, `fjord project set clinic-a --title="Clinic A" --color=0a7 --logo=`+logo)
	mustMatch(t, "the brand", branded, `Title: +Clinic A\nColor: +#00aa77\nLogo: +/call/logo/`+id+`--\w+\.webp\n`)
	mustMatch(t, "the brand without a logo", root.Run(t, "fjord project set clinic-a --logo=none"), `Color: +#00aa77\nKey:`)
	mustMatch(t, "the list", root.Run(t, "fjord project list"), `clinic-a +`+id+` +1 +20 +no limit`)
	usage := testkit.Doc(t, "docs/guides/projects.md", "Bill for usage", 1)[0]
	mustMatch(t, "the usage", root.Run(t, usage), `^date,project,participant_minutes,recorded_minutes\n$`)

	mustMatch(t, "the deletion", root.Run(t, "fjord project delete clinic-a"), "is deleted")
	mustMatch(t, "its key", root.Run(t, requests[0]), "Invalid token")
	mustMatch(t, "its usage", root.Run(t, "fjord usage "+id), `total +0\.00 +0\.00`)
}
