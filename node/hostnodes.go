package node

import (
	"context"
	"slices"

	"github.com/fjord-media/fjord/epmd"
)

// NodesBeside lists the nodes that are registered with the EPMD on the host of the named node, as
// net_adm:names/1 does. The names are sorted, and have that node's host part. Errors are those of Connect.
func (n *Node) NodesBeside(ctx context.Context, name string) ([]string, error) {
	parsed, err := ParseName(name)
	if err != nil {
		return nil, err
	}
	ctx = n.onMachine(ctx)
	addrs, err := resolve(ctx, parsed)
	if err != nil {
		return nil, err
	}
	err = ErrNameRefused
	for i, addr := range addrs {
		if n.opts.Allow != nil && !n.opts.Allow(name, addr) {
			continue
		}
		share, cancel := withShare(ctx, len(addrs)-i)
		_, entries, failure := n.epmd.Names(share, addr)
		cancel()
		if failure == nil {
			return fullNames(entries, parsed.Host), nil
		}
		err = epmdError(failure)
	}
	return nil, err
}

// fullNames leaves out invalid names: EPMD is not authenticated, and its response may reach a terminal.
func fullNames(entries []epmd.NameEntry, host string) (names []string) {
	for _, entry := range entries {
		if name, err := ParseName(entry.Name + "@" + host); err == nil {
			names = append(names, name.String())
		}
	}
	slices.Sort(names)
	return names
}
