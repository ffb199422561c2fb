package mixed

import (
	"net/http"
	"slices"
	"strings"
	"testing"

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
