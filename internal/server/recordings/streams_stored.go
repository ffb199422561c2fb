package recordings

import (
	"context"
	"net/http"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/config"
)

// OpenStored implements httpapi.Streams.
func (s *streams) OpenStored(ctx context.Context, id string, life int64, name string) (httpapi.StreamFile, int) {
	if file := s.Streams.OpenStored(id, life, name); file != nil {
		return file, http.StatusOK
	}
	return s.openStoredElsewhere(ctx, id, life, name)
}

// openStoredElsewhere returns a file of a stream that another node has stored, or the status 404 or 503. Without
// routing, that would be the stream of an unrelated room.
func (s *streams) openStoredElsewhere(ctx context.Context, id string, life int64, name string) (httpapi.StreamFile, int) {
	if s.opts.Config.RoomRouting == config.RoutingOff || s.opts.Nodes.Self().Node == "" {
		return nil, http.StatusNotFound
	}
	if s.opts.Config.RoomRouting != config.RoutingSpanning && s.Stores(id, life) {
		return nil, http.StatusNotFound // another node's files are not those of this node's stream
	}
	if node := s.holders.get(roomLife{id, life}); node != "" {
		if file, status := s.relay.OpenStored(ctx, node, id, life, name); file != nil {
			return file, status
		}
	}
	if !s.holders.maySearch() {
		return nil, http.StatusServiceUnavailable
	}
	failure := http.StatusNotFound
	for _, node := range s.ofOthers(ctx, streamsFresh) {
		if file, status := s.relay.OpenStored(ctx, node.name, id, life, name); file != nil {
			s.holders.set(roomLife{id, life}, node.name)
			return file, status
		} else if status != http.StatusNotFound {
			failure = http.StatusServiceUnavailable
		}
	}
	return nil, failure
}
