package meetingfile

import (
	"path"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestEachIdentityHasItsOwnPath(t *testing.T) {
	long := strings.Repeat("学", 80)
	identities := []string{
		`CORP\ann`, "CORP_ann", "CORP\tann", "eve", "eve.ts", "eve.mp4", "eve ", "eve/", "/eve", "eve.mp4/a", "a/b", "a//b", "a/./b", "a/_/b",
		".", "_", "..", "__", "{time}", "{{time}", long, long + "a", long + "b", strings.Repeat("a/", 127) + "a",
	}

	for _, template := range []string{"p/{publisher_identity}", "{publisher_identity}/{room_name}-{publisher_identity}.mp4", strings.Repeat("{publisher_identity}/", 6)} {
		owners := map[string]string{}
		for _, identity := range identities {
			names := Names{RoomName: long, Identity: identity}
			name, err := names.Path(template, "_20270101120000123.mp4")
			again, failure := Names{}.Path(Literal(name), ".mp4") // as the component does
			if err != nil || failure != nil || again != name || !utf8.ValidString(name) {
				t.Fatalf("%s with %q gives %q, and then %q: %v, %v", template, identity, name, again, err, failure)
			}

			prefix, _ := names.Prefix(template)
			prefix, _ = Names{}.Prefix(Literal(prefix))
			if other, taken := owners[Key(prefix)]; taken {
				t.Errorf("%q and %q share %s", identity, other, prefix)
			}
			if path.Base(path.Dir(name)) == "eve.mp4" && identity != "eve.mp4" {
				t.Errorf("%q takes the name of another's file as its folder", identity)
			}
			owners[Key(prefix)] = identity
		}
	}
}
