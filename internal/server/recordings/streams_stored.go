package recordings

import (
	"context"
	"net/http"
	"os"
	"path/filepath"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/component/hls"
	"github.com/fjord-media/fjord/internal/config"
)

// OpenStored returns a file of a stream that another node has stored, or the status 404 or 503. Without
// routing, that would be the stream of an unrelated room.
func (s *streams) OpenStored(ctx context.Context, id, name string) (httpapi.StreamFile, int) {
	if s.opts.Config.RoomRouting == config.RoutingOff || s.opts.Nodes.Self().Node == "" {
		return nil, http.StatusNotFound
	}
	if _, err := os.Lstat(filepath.Join(s.Resources, hls.RecordingsFolder, id)); err == nil && s.opts.Config.RoomRouting != config.RoutingSpanning {
		return nil, http.StatusNotFound // another node's files are not those of this node's stream
	}
	if node := s.holders.get(id); node != "" {
		if file, status := s.relay.OpenStored(ctx, node, id, name); file != nil {
			return file, status
		}
	}
	if !s.holders.maySearch() {
		return nil, http.StatusServiceUnavailable
	}
	failure := http.StatusNotFound
	for _, node := range s.ofOthers(ctx, streamsFresh) {
		if file, status := s.relay.OpenStored(ctx, node.name, id, name); file != nil {
			s.holders.set(id, node.name)
			return file, status
		} else if status != http.StatusNotFound {
			failure = http.StatusServiceUnavailable
		}
	}
	return nil, failure
}
