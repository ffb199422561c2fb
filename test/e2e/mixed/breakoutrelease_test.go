//go:build e2e

package mixed

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// The last release cannot send a client off, but it admits one that comes with the token of a move.
func TestMoveOfAClientBesideARelease(t *testing.T) {
	t.Parallel()
	release, c := testkit.ReleaseBinary(t), spanlab.New(t)
	env := map[string]string{"FJ_LIVEKIT_KEYS": "key: " + grantsSecret, "FJ_PEER_HOST": ""}
	current, older := c.AddNode(env), c.AddNode(env)
	older.Binary = release
	current.Start()
	older.Start()
	c.WaitTrunks(spanlab.Limit)

	l := &breakoutLab{grantsLab: &grantsLab{layoutLab: &layoutLab{Cluster: c, t: t}}}
	ana := l.attend(0, "ana", "r", "")
	ben := l.attend(1, "ben", "group", "")
	l.move(0, ana, "group")
	l.fails(ben, "r", 503, "release moves only phones")

	began := time.Now()
	testkit.Within(t, spanlab.Limit, "both are in the group", func() bool {
		return ana.current().hears(began, "ben") && ben.current().hears(began, "ana")
	})
}
