package forward

import (
	"context"
	"encoding/json"
	"log/slog"
	"reflect"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu/tally"
	"github.com/fjord-media/fjord/sfu/transport"
)

// Node holds what all tracks and links of one engine share.
type Node struct {
	// MaxPlayoutDelay bounds the delay that subscribers are asked for; 0: none. Set it before the first link.
	MaxPlayoutDelay time.Duration

	socket      *transport.Socket
	tally       *tally.Set
	workers     fanOutWorkers
	levels      levelQueue
	overload    *overload
	rawMetadata bool
}

// NewNode starts the workers for fan-out and audio levels in tasks. With rawMetadata, metadata stay json.RawMessage.
func NewNode(socket *transport.Socket, counts *tally.Set, tasks *run.Group, log *slog.Logger, rawMetadata bool) *Node {
	levels := make(levelQueue, levelBacklog)
	tasks.GoCritical("audio levels", func(ctx context.Context) error { return levels.serve(ctx, tasks, log) })
	return &Node{socket: socket, tally: counts, workers: startFanOutWorkers(tasks), levels: levels, overload: &overload{socket: socket}, rawMetadata: rawMetadata}
}

// NewTrack makes a track of an endpoint. remote says that the endpoint is on another node. forwarded
// gets each change of the number of subscribers.
func (n *Node) NewTrack(owner string, c TrackConfig, remote bool, forwarded func(delta int)) *Track {
	t := newTrack(owner, c, forwarded)
	for _, t := range WithBackups(t) {
		t.tally, t.shadow, t.workers, t.socket, t.levels = n.tally.Shard(), remote, n.workers, n.socket, n.levels
		t.overload = n.overload
	}
	return t
}

// Metadata converts JSON to the form in which this node keeps metadata.
func (n *Node) Metadata(raw json.RawMessage) any {
	if n.rawMetadata && len(raw) > 0 && string(raw) != "null" {
		return raw
	}
	var value any
	_ = json.Unmarshal(raw, &value) // empty text is no metadata
	return value
}

// RawJSON is the inverse of Node.Metadata.
func RawJSON(metadata any) json.RawMessage {
	if raw, ok := metadata.(json.RawMessage); ok {
		return raw
	}
	text, _ := json.Marshal(metadata) // they came as JSON
	return text
}

// SameJSON reports whether two metadata have the same value, in whichever form they are kept.
func SameJSON(a, b any) bool {
	var decoded Node
	return reflect.DeepEqual(a, b) || reflect.DeepEqual(decoded.Metadata(RawJSON(a)), decoded.Metadata(RawJSON(b)))
}
