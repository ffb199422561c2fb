package fishjam

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/node/etf"
)

const (
	atomMembers = etf.Atom("members")
	// relayLimit bounds how long a BEAM node waits for its hidden nodes on our behalf.
	relayLimit = 2 * time.Second
)

// Members asks a node with node.Options.Mesh for its members, which include hidden Fjord nodes.
func (c Client) Members(ctx context.Context, name string) ([]string, error) {
	return c.nodesOfKind(ctx, name, atomMembers)
}

// HiddenFjords lists the Fjord nodes among a BEAM node's hidden connections, except the known ones.
// The BEAM node queries them itself, so that we never dial its shells, tools and C nodes.
func (c Client) HiddenFjords(ctx context.Context, name string, known func(string) bool) ([]string, error) {
	hidden, err := c.nodesOfKind(ctx, name, "hidden")
	if hidden = slices.DeleteFunc(hidden, known); err != nil || len(hidden) == 0 {
		return nil, err
	}
	var asked etf.List
	for _, h := range hidden {
		asked = append(asked, etf.Atom(h))
	}
	answer, err := c.node.Call(ctx, name, "erpc", "multicall", asked, etf.Atom("erlang"), etf.Atom("nodes"), etf.List{atomMembers}, relayLimit.Milliseconds())
	if err != nil {
		return nil, err
	}
	results, ok := answer.(etf.List)
	if !ok || len(results) != len(hidden) {
		return nil, fmt.Errorf("erpc:multicall: %w", ErrTerm)
	}
	var fjords []string
	for i, result := range results {
		if _, ok := etf.AsTagged(result, atomOK, 2); ok {
			fjords = append(fjords, hidden[i])
		}
	}
	return fjords, nil
}

func (c Client) nodesOfKind(ctx context.Context, name string, kind etf.Atom) ([]string, error) {
	answer, err := c.node.Call(ctx, name, "erlang", "nodes", kind)
	if err != nil {
		return nil, err
	}
	return parseNodes(answer)
}
