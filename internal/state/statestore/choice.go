package statestore

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/fjord-media/fjord/internal/base/durable"
)

const (
	extension = ".db"
	// standalone takes the place of the name of a node without distribution.
	standalone = "standalone"
	// maxName keeps a file's name within the 255 bytes that file systems allow.
	maxName = 200
)

func (o Options) namePart() string {
	name := url.PathEscape(cmp.Or(o.Node, standalone))
	return name[:min(len(name), maxName)]
}

func (o Options) fileName() string { return o.namePart() + "_" + strconv.Itoa(o.Port) + extension }

// nodeFile matches a node's name, a number and a port. Release 0.4.0 gave a file a number if a running
// process had the same name and port.
var nodeFile = regexp.MustCompile(`^(` + standalone + `|.*@.*?)(_\d+)?_(\d+)\.db$`)

// match says why a file may be that of a node. A node takes the lowest that it can.
type match int

const (
	exact match = iota
	numbered
	sameName
	samePort
	copied // it has no node's name, as a backup
	// onlyNode is the folder's only node, which has changed both its name and its port: a single
	// server that joins a cluster, or a node that has kept the part before the @.
	onlyNode
	foreign
)

type candidate struct {
	path    string
	node    string // as in namePart
	match   match
	written time.Time
}

// candidates are the files of a folder, the best first. Among equals, the most recently written is better.
type candidates struct {
	Options
	files []candidate
}

func listFiles(folder string, o Options) (candidates, error) {
	entries, err := os.ReadDir(folder)
	all, nodes := candidates{Options: o}, 0
	for _, entry := range entries {
		name := entry.Name()
		info, err := entry.Info()
		if err != nil || info.IsDir() || !IsRestorable(name) {
			continue
		}
		c := candidate{path: filepath.Join(folder, name), written: info.ModTime()}
		if c.node, c.match = o.classify(name); c.match != copied {
			nodes++
		}
		all.files = append(all.files, c)
	}
	for i, c := range all.files {
		if c.match == onlyNode && nodes > 1 {
			all.files[i].match = foreign
		}
	}
	slices.SortStableFunc(all.files, func(a, b candidate) int { return cmp.Or(cmp.Compare(a.match, b.match), b.written.Compare(a.written)) })
	return all, err
}

func (o Options) classify(file string) (node string, _ match) {
	parts := nodeFile.FindStringSubmatch(file)
	switch {
	case file == o.fileName():
		return o.namePart(), exact
	case parts == nil:
		return "", copied
	}
	node, hasPort := parts[1], parts[3] == strconv.Itoa(o.Port)
	switch {
	case node == o.namePart() && hasPort:
		return node, numbered
	case node == o.namePart():
		return node, sameName
	case hasPort:
		return node, samePort
	case node == standalone || o.differsInHost(node):
		return node, onlyNode
	}
	return node, foreign
}

func (o Options) differsInHost(node string) bool {
	alive, _, _ := strings.Cut(node, "@")
	return strings.HasPrefix(o.namePart(), alive+"@")
}

// ofPredecessor reports whether the process that holds a file is an earlier run of this node. It is
// not if the two are single servers on different ports, or have different node names.
func (all candidates) ofPredecessor(c candidate) bool {
	switch c.match {
	case exact, numbered:
		return true
	case sameName:
		return all.Node != ""
	case samePort:
		return all.Node == "" || c.node == standalone
	default:
		return false
	}
}

// take opens the node's file. It returns no database if the node has none. errInUse.
func (all candidates) take(overdue bool) (*bolt.DB, candidate, error) {
	var waiting, renamed error
	for _, c := range all.files {
		// Servers that have shared a name and a port under release 0.4.0 each keep a file.
		if c.match == foreign || waiting != nil && (c.match != numbered || !overdue) {
			break
		}
		db, err := openFile(c.path, all.Logger)
		switch {
		case err == nil:
			return db, c, nil
		case !errors.Is(err, errInUse):
			return nil, c, unusable(c.path, err)
		case c.match == samePort && all.differsInHost(c.node) && !overdue: // a pod that ends, or another member of the cluster
			renamed = err
		case !all.ofPredecessor(c):
		case c.match == sameName && overdue:
			return nil, c, fmt.Errorf("the node name %s is in use by the process that has %s open. Stop it, or set another FJ_DIST_NODE_NAME", all.Node, c.path)
		default:
			waiting = cmp.Or(waiting, err)
		}
	}
	return nil, candidate{}, cmp.Or(waiting, renamed)
}

// rename gives a file the node's name and port, and returns its path.
func (all candidates) rename(c candidate) string {
	own := filepath.Join(filepath.Dir(c.path), all.fileName())
	if c.match == exact {
		return own
	}
	if all.files[0].match == exact {
		all.Logger.Warn("Using a numbered state file, because another process has this node's name and port. "+
			"Give each server its own FJ_RESOURCES_BASE_PATH, or they may swap their rooms at a restart", "file", c.path, "other", own)
		return c.path
	}
	all.Logger.Info("Using the state file that had another node name or port", "was", c.path, "file", own)
	err := durable.Rename(c.path, own)
	if err != nil && !errors.Is(err, durable.ErrFolder) { // it is found again under its old name
		return c.path
	}
	return own
}

// warnOfUnused names the files that an operator may have meant for this node. taken is zero after
// the creation of a file.
func (all candidates) warnOfUnused(taken candidate) {
	var unused []string
	for _, c := range all.files {
		if c.path != taken.path && (taken.path == "" || c.match == numbered || c.match == copied) && !held(c.path) {
			unused = append(unused, c.path)
		}
	}
	if len(unused) > 0 {
		all.Logger.Warn("Leaving other state files unused. If one has this node's rooms, stop the node, and give that file the name of the node's own",
			"own", all.fileName(), "unused", strings.Join(unused, " "))
	}
}

// held reports whether a running node has a file open. The caller has locked the folder, so no
// starting node sees this test's lock.
func held(path string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	return errors.Is(syscall.Flock(int(file.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}
