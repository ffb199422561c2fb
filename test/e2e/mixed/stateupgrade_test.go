//go:build e2e

package mixed

// The upgrade from the last release with version 1 of the state file, and the way back.

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const lastWithState1 = "24202af3"

// goBack follows the upgrade notes for a node that has stopped. Without a copy, the release has had no state file.
func goBack(t *testing.T, n *spanlab.Node) {
	t.Helper()
	file := stateFile(t, n)
	if err := os.Rename(file+".version-1", file); err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
}

// saveSample writes a sample for TestStateSamplesOpenWhole, if FJORD_SAMPLES names a folder.
func saveSample(t *testing.T, n *spanlab.Node, name string, s stateSample) {
	t.Helper()
	if os.Getenv("FJORD_SAMPLES") == "" {
		return
	}
	folder := filepath.Join(os.Getenv("FJORD_SAMPLES"), name)
	responses, err := json.MarshalIndent(s, "", "\t")
	if err := errors.Join(err, os.MkdirAll(folder, 0o750), os.WriteFile(filepath.Join(folder, "backup.db"), backupOf(t, n), 0o600),
		os.WriteFile(filepath.Join(folder, "responses.json"), append(responses, '\n'), 0o600)); err != nil {
		t.Fatal(err)
	}
}

//fjord:soak repeats TestStateSamplesOpenWhole with a file of this build
func TestStateOfThisBuildOpensWhole(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{standalone, "spanning"} {
		realSubtest(t, mode, func(t *testing.T) {
			l, n := newSampleLab(t, nil)
			l.start(mode, n)
			s := fillSample(l, n)
			saveSample(t, n, "state-3/full-"+mode, s)
			n.Kill(t)
			l.start(mode, n)
			s.check(l, n, "backend")
		})
	}
}

func TestUpgradeOfOneServerAndTheWayBack(t *testing.T) {
	t.Parallel()
	release, found := testkit.ReleaseBinary(t, lastWithState1)
	if !found {
		t.Skip("this clone lacks commit " + lastWithState1) // with CI=true, ReleaseBinary fails instead
	}
	for mode, metadata := range map[string]string{standalone: "client", "spanning": "backend"} {
		realSubtest(t, mode, func(t *testing.T) {
			l, n := newSampleLab(t, nil)
			n.Binary = release
			l.start(mode, n)
			s := fillSample(l, n)
			saveSample(t, n, "state-1/full-"+mode, s)
			n.Kill(t)
			n.Binary = ""
			l.start(mode, n)
			s.check(l, n, metadata)
			n.MustPostRoom(t, `{"roomId":"later","persistent":true}`)
			n.Terminate()

			n.Binary = release
			n.Launch()
			if n.WaitExit(t, spanlab.Limit) == 0 || !strings.Contains(n.Log(), "it has version 3, and this release of Fjord reads up to version 1") {
				t.Fatal("the release has not refused the converted file")
			}
			goBack(t, n)
			l.start(mode, n)
			l.nodeOf("full").Request(http.MethodPost, "/room/full/peer/"+s.Speaker.Peer.ID+"/refresh_token", "", nil)
			if status := n.Status(http.MethodGet, "/room/later", ""); status != http.StatusNotFound {
				t.Errorf("the copy has a room from after the upgrade: %d", status)
			}
			n.MustPostRoom(t, `{"roomId":"between","persistent":true}`)
			n.Terminate()

			n.Binary = ""
			l.start(mode, n)
			l.nodeOf("full")
			l.nodeOf("between")
		})
	}
}

// Each node has a call. That of the other node continues, and the node's own returns with it.
// TestRollingUpgradeOfSpanningNodes has the remaining mode.
func TestRollingUpgradeWithoutSpanning(t *testing.T) {
	t.Parallel()
	for _, commit := range []string{testkit.Releases()[0], lastWithState1} {
		for _, mode := range []string{"off", "transparent", "by id"} {
			realSubtest(t, commit+" "+mode, func(t *testing.T) { upgradeWithoutSpanning(t, commit, mode) })
		}
	}
}

func upgradeWithoutSpanning(t *testing.T, commit, mode string) {
	t.Helper()
	release, found := testkit.ReleaseBinary(t, commit)
	if !found {
		t.Log("this clone lacks the commit, so the nodes restart with the current version")
	}
	l := newModeLab(t, 2)
	for _, n := range l.Nodes {
		n.Binary = release
	}
	l.start(mode, l.Nodes...)
	l.add(1)
	l.deleteOldest()
	calls := map[*spanlab.Node][2]*spanlab.Peer{}
	testkit.Within(t, spanlab.Limit, "each node has a call", func() bool {
		if n := l.add(1); calls[n][0] == nil {
			room := l.kept[len(l.kept)-1].id
			calls[n] = [2]*spanlab.Peer{l.Join(n, room, camera("speaker")), l.Join(n, room)}
		}
		return len(calls) == len(l.Nodes)
	})
	for _, n := range l.Nodes {
		n.Binary = ""
		l.restart(n, mode)
		l.check("after the upgrade of " + n.Name)
		if mode != "off" { // in the first round, requests cross between the releases
			for _, r := range l.kept {
				l.Others(l.nodeOf(r.id))[0].AddPeer(r.id)
			}
		}
		calls[n] = [2]*spanlab.Peer{l.Rejoin(n, calls[n][0].Account, camera("speaker")), l.Rejoin(n, calls[n][1].Account)}
		for _, call := range calls {
			if call[1].Sees("speaker"); !call[0].Open() || !call[1].Open() {
				t.Fatal("the upgrade has closed a websocket of the other node")
			}
		}
	}
}

// The release records no deletion, so its room must not get the older links, before or after its node is upgraded.
func TestDeletionThroughTheReleaseLasts(t *testing.T) {
	t.Parallel()
	release, found := testkit.ReleaseBinary(t, lastWithState1)
	if !found {
		t.Skip("this clone lacks commit " + lastWithState1) // with CI=true, ReleaseBinary fails instead
	}
	c := startSigningWith(t, 2, "off", func(n *spanlab.Node) {
		n.Binary, n.Env["FJ_RESOURCES_BASE_PATH"], n.Env["FJ_DIST_GRACE_PERIOD"] = release, t.TempDir(), "1"
	})
	l := newAdmissionLab(t, c, `{"roomId":"weekly","persistent":true}`).issueLinks()
	l.owner.Terminate()
	responds(t, l.entry.Fjord, http.StatusNotFound, http.MethodDelete, "/room/weekly", "")
	responds(t, l.entry.Fjord, http.StatusCreated, http.MethodPost, "/room", `{"roomId":"weekly","persistent":true}`)
	l.owner.Binary, l.entry.Binary = "", ""
	l.owner.Start()
	l.owner.WaitLog(t, spanlab.Limit, "the links of a room end")
	l.haveEnded(http.StatusNotFound)
	l.entry.Terminate()
	l.entry.Start()
	l.haveEnded(http.StatusNotFound)
}

// The release gets the deletion from a node that has only the room's tombstone.
//
//fjord:soak waits until the ended room has become a tombstone
func TestWayBackBringsNoDeletedRoomBack(t *testing.T) {
	t.Parallel()
	release, found := testkit.ReleaseBinary(t, lastWithState1)
	if !found {
		t.Log("this clone lacks the commit, so the nodes restart with the current version")
	}
	l := newModeLab(t, 2)
	for _, n := range l.Nodes {
		n.Binary = release
	}
	l.start("spanning", l.Nodes...)
	l.add(2)
	for _, n := range l.Nodes {
		n.Binary = ""
		l.restart(n, "spanning")
	}
	l.deleteOldest()
	l.add(1)
	for _, n := range l.Nodes {
		testkit.Within(t, roomrecord.Remember+spanlab.Limit, n.Name+" has a tombstone", func() bool {
			return bytes.Contains(backupOf(t, n), []byte(l.deleted[0].id+"\x00"+roomrecord.EndedRecord))
		})
	}
	for _, n := range l.Nodes {
		n.Terminate()
		goBack(t, n)
		n.Binary = release
		l.restart(n, "spanning")
		l.check("after the rollback of " + n.Name)
	}
	l.stopAll(syscall.SIGTERM)
	l.start("spanning", l.Nodes...)
	l.check("after a restart of the release")
}

// The release has not stored its derived key, so the first upgraded node learns it from the other.
func TestUpgradeThatSetsTheKeyAndTheCookie(t *testing.T) {
	t.Parallel()
	release, found := testkit.ReleaseBinary(t, lastWithState1)
	if !found {
		t.Skip("this clone lacks commit " + lastWithState1) // with CI=true, ReleaseBinary fails instead
	}
	l := newKeyLab(t, 2, rand.Text()+rand.Text())
	for _, n := range l.Nodes {
		n.Binary = release
	}
	l.start("spanning", l.Nodes...)
	l.WaitTrunks(spanlab.Limit)
	l.linksWork()
	for _, n := range l.Nodes {
		n.Binary = ""
	}
	l.roll(map[string]string{"FJ_SECRET_KEY_BASE": rand.Text(), "FJ_DIST_COOKIE": rand.Text()}, l.linksWork)
}
