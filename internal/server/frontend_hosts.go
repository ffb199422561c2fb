package server

import "context"

// announceHosts keeps the websockets' list of the other nodes current.
func (f *frontend) announceHosts(ctx context.Context) error {
	for {
		changed := f.domain.nodeAddress.HostsChanged()
		f.sockets.SetHosts(f.domain.nodeAddress.Hosts())

		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}
