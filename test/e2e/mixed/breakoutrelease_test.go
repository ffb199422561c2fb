//go:build e2e

package mixed

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// Either version moves a client whose websocket the other one has.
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
	l.move(1, ana, "other")
	l.move(0, ben, "other")

	began := time.Now()
	testkit.Within(t, spanlab.Limit, "both are in the other room", func() bool {
		return ana.current().hears(began, "ben") && ben.current().hears(began, "ana")
	})
}
