package mixed

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

func TestMessagesOutlastAKill(t *testing.T) {
	for _, role := range []string{"owner", "media node"} {
		simlab.Subtest(t, role, func(t *testing.T) {
			p, owner, second, asked := newPair(t, spanlab.Start(t, nil))
			if role == "owner" {
				p.join(owner, owner)
			} else {
				p.join(second, owner)
			}
			victim := p.mediaNode(asked, p.a, nil)
			if victim == asked {
				asked = second
			}
			var accepted []string
			send := func() {
				for _, path := range []string{p.path(p.a), "/room/" + p.room} {
					testkit.Within(t, spanlab.Limit, "a message is accepted", func() bool {
						p.messages++
						return asked.Status(http.MethodPost, path+"/message", fmt.Sprintf(`{"message":%d}`, p.messages))/100 == 2
					})
					accepted = append(accepted, fmt.Sprint(p.messages))
				}
			}
			send()
			away := p.a.PauseAt(sfupeer.Dial)
			p.a.Reset()
			reaches(t, away)
			send() // these reach the media node, but not the client
			victim.Kill(t)
			send()
			away.Release()
			send()
			var got []string
			testkit.Within(t, spanlab.Limit, "all accepted messages arrive", func() bool {
				got = p.a.History().Messages
				return !slices.ContainsFunc(accepted, func(m string) bool { return !slices.Contains(got, m) })
			})
			if len(slices.Compact(slices.Sorted(slices.Values(got)))) != len(got) {
				t.Errorf("a message has arrived twice: %v", got)
			}
		})
	}
}
