package mixed

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// same repeats a request at the owner and at another node, which must give the same response. The
// request must change nothing.
func (l admissionLab) same(method, path, body string, status int, part string) string {
	l.t.Helper()
	var responses [2]string
	for i, n := range []*spanlab.Node{l.owner, l.entry} {
		got, text, err := n.Do(method, "/room/"+l.room+path, body)
		if responses[i] = text; err != nil || got != status || !strings.Contains(text, part) {
			l.t.Errorf("%s %s at %s: %d %s, %v; want %d with %s", method, path, n.Name, got, text, err, status, part)
		}
	}
	if responses[0] != responses[1] {
		l.t.Errorf("%s %s: the owner responds with\n%s\nand the other node with\n%s", method, path, responses[0], responses[1])
	}
	return responses[1]
}

func TestEveryNodeGivesTheOwnersResponse(t *testing.T) {
	for _, routing := range []string{"by id", "transparent", "spanning"} {
		simlab.Subtest(t, routing, func(t *testing.T) {
			l := newAdmissionLab(t, startSigning(t, 2, routing), `{}`)
			l.hosts(http.MethodPatch, "meeting", `{"waitingRoom":true}`)
			var ids []string
			for _, name := range "abcdefgh" {
				var added struct{ Peer struct{ ID string } }
				l.entry.Request(http.MethodPost, "/room/"+l.room+"/peer",
					fmt.Sprintf(`{"type":"webrtc","identity":"%c","options":{"metadata":{"n":[1.0,12345678901234567890123]}}}`, name), &added)
				ids = append(ids, added.Peer.ID)
			}
			for path, part := range map[string]string{"": "[1.0,12345678901234567890123]", "/meeting": `"waiting":[{`} {
				rest := l.same(http.MethodGet, path, "", http.StatusOK, part)
				for _, id := range ids {
					var found bool
					if _, rest, found = strings.Cut(rest, id); !found {
						t.Errorf("GET %s does not list the peers in their order of arrival", path)
						break
					}
				}
			}

			const attribute = `{"attributes":{"%s":"%02500d"}}`
			l.hosts(http.MethodPatch, "peer/"+ids[0], fmt.Sprintf(attribute, "first", 0))
			l.same(http.MethodPatch, "/peer/"+ids[0], fmt.Sprintf(attribute, "second", 0),
				http.StatusBadRequest, "Input too large: attributes may have at most 4096 bytes, got 5024")
		})
	}
}
