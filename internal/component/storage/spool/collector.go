package spool

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// collectEvery is how often a stream that has moved looks for a node that has returned.
const collectEvery = 2 * time.Second

// MaxFileSize bounds a file from another node.
const MaxFileSize = 64 << 20

// Why a leftover is not collected. ErrConflict is final.
var (
	ErrTooLarge = errors.New("the file is too large")
	ErrConflict = errors.New("this node has another recording of the room with the same file names")
	ErrLowSpace = errors.New("less than FJ_MIN_FREE_DISK is free")
)

// Collector moves the leftovers of a component into the directory of its current run, so that one
// node stores the stream. A leftover is released only when its copy is listed on disk.
type Collector struct {
	Room, Component string
	Leftovers       *Leftovers
	Nodes           nodes.Cluster
	Folder          string
	Stored          bool // the stream is persistent, or is uploaded
	Log             *slog.Logger
}

// Source is a leftover. Node is "" for this node.
type Source struct{ Node, id string }

// Run passes each leftover of the component to take, until that has succeeded.
func (c *Collector) Run(ctx context.Context, take func(context.Context, Source) error) {
	failed := map[Source]error{}
	collect := func(node string, ids []string) {
		for _, id := range ids {
			from := Source{node, id}
			if errors.Is(failed[from], ErrConflict) {
				continue
			}
			err := take(ctx, from)
			if err == nil {
				c.Log.Info("Collected the earlier segments of a stream", "from", node)
			} else if failed[from] == nil {
				c.Log.Warn("cannot collect the earlier segments of a stream; they stay where they are", "from", node, "error", err)
			}
			failed[from] = err
		}
	}
	args, _ := json.Marshal(leftoverRequest{Room: c.Room, Component: c.Component})
	for {
		collect("", c.Leftovers.of(c.Room, c.Component))
		for _, reply := range c.Nodes.AskAll(ctx, QuestionLeftovers, args) {
			var ids []string
			if reply.Err == nil && json.Unmarshal(reply.Body, &ids) == nil {
				collect(reply.Node, ids)
			}
		}
		if !run.Sleep(ctx, collectEvery) {
			return
		}
	}
}

func (c *Collector) ask(ctx context.Context, from Source, r leftoverRequest) ([]byte, error) {
	r.ID = from.id
	args, _ := json.Marshal(r)
	if from.Node == "" {
		return c.Leftovers.Answer(ctx, args)
	}
	return c.Nodes.Ask(ctx, from.Node, QuestionLeftovers, args)
}

// Read returns a file of a leftover. One that does not exist is empty.
func (c *Collector) Read(ctx context.Context, from Source, name string) (data []byte, _ error) {
	for len(data) < MaxFileSize {
		chunk, err := c.ask(ctx, from, leftoverRequest{Name: name, Offset: int64(len(data))})
		if data = append(data, chunk...); err != nil || len(chunk) < ChunkSize {
			return data, err
		}
	}
	return nil, ErrTooLarge
}

// Has reports whether the directory has a file.
func (c *Collector) Has(name string) bool {
	_, err := os.Lstat(filepath.Join(c.Folder, name))
	return err == nil
}

// Fetch reports whether it has added a file to the directory.
func (c *Collector) Fetch(ctx context.Context, from Source, name string) (bool, error) {
	to := filepath.Join(c.Folder, name)
	if c.Has(name) {
		return false, nil
	}
	if o := c.Leftovers.all()[from.id]; o != nil && os.Link(filepath.Join(o.Folder, name), to) == nil {
		return true, nil
	}
	data, err := c.Read(ctx, from, name)
	if err != nil || len(data) == 0 {
		return false, err
	}
	return true, WriteMedia(to, data, c.Stored)
}

// Release deletes a leftover. copied says that its directory is another one than this.
func (c *Collector) Release(ctx context.Context, from Source, copied bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	// A node that stops may leave before it responds. One that still has the leftover lists it again.
	if _, err := c.ask(ctx, from, leftoverRequest{Release: true, Copied: copied}); err != nil {
		c.Log.Info("A node has not confirmed that it deleted its copy of a stream", "node", from.Node, "reason", err)
	}
}
