package cli

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
)

func TestCordonWait(t *testing.T) {
	const (
		unreachable = -1 - iota
		serverDown
		lifted
	)
	status := func(rooms int) (httpapi.CordonStatus, error) {
		s := httpapi.CordonStatus{Node: "n@h", Cordoned: rooms != lifted}
		if rooms == serverDown {
			return httpapi.CordonStatus{}, errors.New("refused")
		}
		if rooms >= 0 {
			s.Rooms = &rooms
		}
		return s, nil
	}
	const uncounted = "it is not connected, so its rooms cannot be counted"
	for name, tt := range map[string]struct {
		polls   []int // the last one repeats
		timeout time.Duration
		want    string
	}{
		"the rooms end":            {polls: []int{2, 2, 1, 0}, want: "1 room left\nn@h is empty.\n<nil>"},
		"a room was in flight":     {polls: []int{0, 0, 1, 0}, want: "1 room left\nn@h is empty.\n<nil>"},
		"the server restarts":      {polls: []int{1, serverDown, serverDown, 0}, want: "refused\nn@h is empty.\n<nil>"},
		"the cordon is lifted":     {polls: []int{1, lifted}, want: "the cordon of n@h was lifted"},
		"the time is over":         {polls: []int{1}, timeout: time.Minute, want: "stopped waiting for n@h, which stays cordoned: 1 room left"},
		"unreachable is not empty": {polls: []int{1, unreachable}, want: uncounted + "\nstopped waiting for n@h, which stays cordoned: " + uncounted},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var out strings.Builder
				first, _ := status(tt.polls[0])
				i := 0
				err := cordonArgs{wait: true, timeout: tt.timeout}.await(first, time.Second, &out, func() (httpapi.CordonStatus, error) {
					i = min(i+1, len(tt.polls)-1)
					return status(tt.polls[i])
				})
				if got := out.String() + fmt.Sprint(err); got != tt.want {
					t.Errorf("%q, want %q", got, tt.want)
				}
			})
		})
	}
}
