package mixed

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// linkWith is the body of a request with a new invitation.
func (l admissionLab) linkWith(options string) string {
	var made struct{ URL string }
	l.owner.Request(http.MethodPost, "/room/"+l.room+"/invitation", options, &made)
	_, invitation, _ := strings.Cut(made.URL, "#")
	return `{"invitation":"` + invitation + `"}`
}

// The host's requests reach a node that does not own the room. The guest names no sources, as Fishjam's SDKs.
func TestHostMutesASourceThroughAnyNode(t *testing.T) {
	for _, mode := range []string{"off", "by id", "transparent", "spanning"} {
		simlab.Subtest(t, mode, func(t *testing.T) {
			l := newAdmissionLab(t, startSigningWith(t, 2, mode, func(*spanlab.Node) {}), `{}`)
			hostLink, guestLink := l.linkWith(`{"host":true}`), l.linkWith(`{}`)
			var host, guest spanlab.Account
			l.entry.Request(http.MethodPost, "/call/join", hostLink, &host)
			l.entry.Request(http.MethodPost, "/call/join", guestLink, &guest)
			listener := l.Rejoin(l.owner, host)
			l.Rejoin(l.owner, guest, spanlab.Audio("first"), spanlab.Audio("second"))
			listener.Sees("first", "second")

			uses := func(tool string, muted ...string) {
				l.entry.Request(http.MethodPost, "/call/"+strings.Replace(tool, "%", guest.Peer.ID, 1), hostLink, nil)
				testkit.Within(t, spanlab.Limit, "the host sees the result of "+tool, func() bool {
					var meeting struct{ Muted map[string][]string }
					l.entry.Request(http.MethodPost, "/call/meeting", hostLink, &meeting)
					return slices.Equal(meeting.Muted[guest.Peer.ID], muted)
				})
			}
			uses("peer/%/mute?source=microphone", "microphone")
			l.shows(`"mutedBy":"server"`, 2)
			uses("peer/%/mute?source=camera", "microphone", "camera")
			uses("unmute_microphones", "camera")
			l.shows(`"mutedBy":"server"`, 0)
			uses("peer/%/unmute?source=camera")

			if status := l.entry.Status(http.MethodPost, "/call/peer/"+guest.Peer.ID+"/mute?source=mic", hostLink); status != http.StatusBadRequest {
				t.Errorf("a misspelt source gets %d", status)
			}
			l.namesHostsOnlyTo(guestLink, guest.Token, host.Peer.ID)
		})
	}
}

func (l admissionLab) namesHostsOnlyTo(link, token, host string) {
	var stranger, guest struct{ Hosts []string }
	l.entry.Request(http.MethodPost, "/call/info", link, &stranger)
	l.entry.Request(http.MethodPost, "/call/info", `{"token":"`+token+`",`+link[1:], &guest)

	if len(stranger.Hosts) > 0 || !slices.Equal(guest.Hosts, []string{host}) {
		l.t.Errorf("a link names the hosts %q, and a guest's token %q", stranger.Hosts, guest.Hosts)
	}
}

func TestMuteEveryoneLastsUntilItIsLifted(t *testing.T) {
	for _, mode := range []string{"off", "spanning"} {
		simlab.Subtest(t, mode, func(t *testing.T) {
			l := newAdmissionLab(t, startSigningWith(t, 2, mode, func(*spanlab.Node) {}), `{}`)
			hostLink, guestLink := l.linkWith(`{"host":true}`), l.linkWith(`{}`)
			uses := func(tool string) {
				l.entry.Request(http.MethodPost, "/call/"+tool, hostLink, nil)
				time.Sleep(time.Second)
			}
			newcomer := func(link string) (a spanlab.Account) {
				l.entry.Request(http.MethodPost, "/call/join", link, &a)
				return a
			}
			expect := func(when string, a spanlab.Account, muted, lasts bool) {
				t.Helper()
				defer l.Rejoin(l.owner, a, spanlab.Audio("talk")).Leave()
				time.Sleep(time.Second)

				var meeting struct {
					Muted    map[string][]string
					MutedAll bool
				}
				l.entry.Request(http.MethodPost, "/call/meeting", hostLink, &meeting)
				if slices.Contains(meeting.Muted[a.Peer.ID], "microphone") != muted || meeting.MutedAll != lasts {
					t.Errorf("%s: the host sees %+v", when, meeting)
				}
			}

			l.hosts(http.MethodPost, "mute_all", "")
			away := newcomer(guestLink)
			expect("after the backend's mute_all", away, false, false)
			l.shows(away.Peer.ID, 1)
			time.Sleep(3 * time.Minute)
			l.shows(away.Peer.ID, 0) // it still has its pass

			uses("mute_all")
			second := newcomer(guestLink)
			expect("a guest who returns", away, true, true)
			expect("a second tab", second, true, true)
			expect("a host", newcomer(hostLink), false, true)
			uses("peer/" + second.Peer.ID + "/unmute?source=microphone")
			expect("a guest who may speak, after a reload", second, false, true)

			for _, tool := range []string{"unmute_microphones", "unmute_all", "end"} {
				uses("mute_all")
				expect("before "+tool, newcomer(guestLink), true, true)
				uses(tool)
				expect("after "+tool, newcomer(guestLink), false, false)
			}
		})
	}
}

func TestHostSeesWhoWaitsAsAViewer(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l := newAdmissionLab(t, startSigningWith(t, 2, "spanning", func(*spanlab.Node) {}), `{}`)
		l.hosts(http.MethodPatch, "meeting", `{"waitingRoom":true}`)
		viewers := map[string]bool{}
		for _, isViewer := range []bool{false, true} {
			var a spanlab.Account
			l.entry.Request(http.MethodPost, "/call/join", l.linkWith(fmt.Sprintf(`{"viewer":%t}`, isViewer)), &a)
			l.knock(a.Token)
			viewers[a.Peer.ID] = isViewer
		}
		l.waiting(2)

		var meeting struct {
			Waiting []struct {
				ID     string
				Viewer bool
			}
		}
		l.entry.Request(http.MethodPost, "/call/meeting", l.linkWith(`{"host":true}`), &meeting)
		if w := meeting.Waiting; len(w) != 2 || w[0].Viewer != viewers[w[0].ID] || w[1].Viewer != viewers[w[1].ID] {
			t.Errorf("the host sees %+v, want %v", w, viewers)
		}
	})
}
