package spanlab

// Changes of a cluster's members and of their disks. Each node needs its own FJ_RESOURCES_BASE_PATH.

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/internal/testkit/netem"
)

const diskVariable = "FJ_RESOURCES_BASE_PATH"

// SlowLink is a distant link of 2 Mbit/s, for SetLinks.
func SlowLink() netem.Shape { return netem.Shape{Delay: 40, Kbps: 2000, Queue: 500} }

// Grow adds a machine with an empty disk, the settings of the first node, and the links of SetLinks. Its node is
// yet to be started. The other nodes list it from their next start on.
func (c *Cluster) Grow() *Node {
	c.t.Helper()
	first, n := c.Nodes[0], c.AddNode(nil)
	own := n.Env
	n.Env = maps.Clone(first.Env)
	for _, name := range []string{"FJ_HOST", "FJ_WEBRTC_TURN_IP", "FJ_DIST_NODE_NAME"} {
		n.Env[name] = own[name]
	}
	if first.Env["FJ_REGION"] == first.Name {
		n.Env["FJ_REGION"] = n.Name
	}
	n.EmptyDisk()

	if c.links != nil {
		for _, other := range c.Others(n) {
			n.Host.Simulated.SetLink(other.Host.Simulated, *c.links)
			other.Host.Simulated.SetLink(n.Host.Simulated, *c.links)
		}
	}
	c.listNodes()
	return n
}

// Replace is Grow in the place of a node that has exited, and that leaves Nodes. The others miss it until Forget.
func (c *Cluster) Replace(lost *Node) *Node {
	c.t.Helper()
	lost.mustHaveExited()
	n := c.Grow()
	c.Nodes = c.Others(lost)
	c.listNodes()
	return n
}

// Forget is fjord forget at this node. It fails while the lost node still has its connection.
func (n *Node) Forget(lost *Node) error {
	status, text, err := n.Do(http.MethodDelete, "/cluster/nodes/"+lost.Name, "")
	if status != http.StatusNoContent {
		return errors.Join(fmt.Errorf("forget %s at %s: %d %s", lost.Name, n.Name, status, text), err)
	}
	return nil
}

func (c *Cluster) listNodes() {
	var names []string
	for _, n := range c.Nodes {
		names = append(names, n.Name)
	}
	for _, n := range c.Nodes {
		n.Env["FJ_DIST_NODES"] = strings.Join(names, " ")
	}
}

// Disk is what a node had stored at some time.
type Disk struct {
	// Saved is a time before which it has all changes that the node had stored.
	Saved  time.Time
	folder string
}

// SaveDisk copies the folder of a node that has exited. Of one that runs, it takes a verified backup.
func (n *Node) SaveDisk() (Disk, error) {
	d := Disk{Saved: time.Now(), folder: n.t.TempDir()}
	if n.Exited() {
		return d, os.CopyFS(d.folder, os.DirFS(n.Env[diskVariable]))
	}

	status, file, err := n.Do(http.MethodGet, "/backup", "")
	if err != nil || status != http.StatusOK {
		return Disk{}, errors.Join(fmt.Errorf("back up %s: status %d", n.Name, status), err)
	}
	path := filepath.Join(d.folder, statestore.Folder, "fjord-backup.db")
	return d, errors.Join(os.Mkdir(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(file), 0o600), statestore.Verify(path))
}

// RestoreDisk gives a node that has exited a copy of a saved disk, for its next start.
func (n *Node) RestoreDisk(d Disk) {
	n.t.Helper()
	n.EmptyDisk()
	if err := os.CopyFS(n.Env[diskVariable], os.DirFS(d.folder)); err != nil {
		n.t.Fatal(err)
	}
}

// EmptyDisk gives a node that has exited an empty disk, for its next start.
func (n *Node) EmptyDisk() {
	n.t.Helper()
	n.mustHaveExited()
	n.Env[diskVariable] = n.t.TempDir()
}

func (n *Node) mustHaveExited() {
	n.t.Helper()
	if n.Fjord != nil && !n.Exited() {
		n.t.Fatalf("%s is still running", n.Name)
	}
}
