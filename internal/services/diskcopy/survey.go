package diskcopy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// Requests between nodes. Their names and fields are shared with other releases.
const (
	requestSearch = "disk_search"
	requestCopy   = "disk_copy"
)

// searchBatch keeps a response within the timeout of a request.
const searchBatch = 100

// Handlers serve the requests of other nodes.
func (d *Disk) Handlers() map[string]func(context.Context, []byte) ([]byte, error) {
	return map[string]func(context.Context, []byte) ([]byte, error){requestSearch: d.serveSearch, requestCopy: d.serveCopy}
}

type search struct {
	Marker string `json:"marker"` // a file in the root of the requesting node
	Items  []Item `json:"items"`
}

type findings struct {
	Address  string `json:"address"`
	Draining bool   `json:"draining"`
	Space    int64  `json:"space"`
	Held     []bool `json:"held"` // for each item
}

func (d *Disk) serveSearch(_ context.Context, args []byte) ([]byte, error) {
	var s search
	if err := json.Unmarshal(args, &s); err != nil {
		return nil, err
	}
	f := findings{Address: d.Address, Draining: d.Draining(), Space: d.Space()}
	_, err := os.Lstat(filepath.Join(d.Root, s.Marker))
	for _, i := range s.Items {
		f.Held = append(f.Held, d.holds(i, err == nil && plain(s.Marker)) != "")
	}
	return json.Marshal(f)
}

// Node is another Fjord node.
type Node struct {
	Name, Address string
	Space         int64 // for copies
	// Stays is false if the node drains or has not responded. What it has may then be lost too.
	Stays bool
	// Unfit is why it takes no copies, or nil.
	Unfit error
}

// Held is an item that another node has too.
type Held struct {
	Item
	By Node
}

// Survey compares this disk with those of the other nodes.
type Survey struct {
	Unshared []Item
	Held     []Held
	Nodes    []Node // that with the most space first
}

// Survey reads this disk, and asks the other nodes for each item.
func (d *Disk) Survey(ctx context.Context) (Survey, error) {
	items, err := d.items()
	if err != nil {
		return Survey{Unshared: items}, fmt.Errorf("cannot list this disk: %w", err)
	}
	return d.survey(ctx, items), ctx.Err()
}

func (d *Disk) survey(ctx context.Context, items []Item) Survey {
	s := Survey{Unshared: items}
	marker := ""
	if len(s.Unshared) > 0 && len(d.Cluster.Others()) > 0 {
		if f, err := os.CreateTemp(d.Root, ".survey-"); err == nil { // without it, sizes decide
			marker, _ = filepath.Base(f.Name()), f.Close()
			defer os.Remove(f.Name())
		}
	}
	for _, other := range d.Cluster.Others() {
		s.Nodes = append(s.Nodes, d.search(ctx, &s, other.Node, marker))
	}
	slices.SortFunc(s.Nodes, func(a, b Node) int { return cmp.Or(cmp.Compare(b.Space, a.Space), cmp.Compare(a.Name, b.Name)) })
	return s
}

// search moves the items that a node has from Unshared to Held.
func (d *Disk) search(ctx context.Context, s *Survey, name, marker string) Node {
	node := Node{Name: name, Stays: true}
	var unshared []Item
	for rest, first := s.Unshared, true; first || len(rest) > 0; first = false {
		batch := rest[:min(searchBatch, len(rest))]
		var f findings
		switch err := d.ask(ctx, name, requestSearch, search{marker, batch}, &f); {
		case errors.Is(err, nodes.ErrUnsupported):
			node.Unfit = errors.New("it runs Fishjam, which takes no copies")
		case err != nil:
			node.Stays, node.Unfit = false, err
		case f.Draining:
			node.Stays, node.Unfit = false, errDraining
		}
		if node.Unfit != nil {
			s.Unshared = append(unshared, rest...)
			return node
		}
		node.Address, node.Space, rest = f.Address, f.Space, rest[len(batch):]
		for n, i := range batch {
			if n < len(f.Held) && f.Held[n] {
				s.Held = append(s.Held, Held{i, node})
			} else {
				unshared = append(unshared, i)
			}
		}
	}
	s.Unshared = unshared
	return node
}

func (d *Disk) ask(ctx context.Context, node, request string, args, response any) error {
	text, err := json.Marshal(args)
	if err == nil {
		text, err = d.Cluster.Ask(ctx, node, request, text)
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(text, response)
}

// Targets are the nodes that take copies: all, or only the named one. The error says why they cannot
// take so many bytes.
func (s Survey) Targets(name string, bytes int64) (targets []Node, _ error) {
	var reasons, names []string
	missing := bytes
	for _, n := range s.Nodes {
		switch names = append(names, n.Name); {
		case name != "" && n.Name != name:
		case n.Unfit != nil:
			reasons = append(reasons, fmt.Sprintf("%s: %v", n.Name, n.Unfit))
		default:
			targets, missing = append(targets, n), max(0, missing-n.Space)
			reasons = append(reasons, fmt.Sprintf("%s has %s free above its reserve", n.Name, overview.Size(n.Space)))
		}
	}
	switch {
	case len(targets) > 0 && missing == 0:
		return targets, nil
	case len(names) == 0:
		return nil, errors.New("no other Fjord node is connected to take the copies")
	case len(reasons) == 0:
		return nil, fmt.Errorf("%.255q is not one of the other connected Fjord nodes: %s", name, strings.Join(names, ", "))
	}
	return nil, fmt.Errorf("no node can take the copies of %s (%s)", overview.Size(bytes), strings.Join(reasons, "; "))
}
