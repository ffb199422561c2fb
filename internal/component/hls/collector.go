package hls

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// collectEvery is how often a stream that has moved looks for a node that has returned.
const collectEvery = 2 * time.Second

// maxFileSize bounds a file from another node.
const maxFileSize = 64 << 20

var (
	errTooLarge = errors.New("the file is too large")
	errConflict = errors.New("this node has another recording of the room with the same file names")
	errLowSpace = errors.New("less than FJ_MIN_FREE_DISK is free")
	errSplit    = errors.New("the stream has continued in another directory")
)

// collector moves the leftovers of a component into the directory of its current run, so that one
// node stores the stream. A leftover is released only when its copy is listed on disk.
type collector struct {
	room, component string
	streams         *Streams
	stream          *stream
	folder          string
	own             numbers // the first of this run
	stored          bool    // the stream is persistent, or is uploaded
	lowOnSpace      func() bool
	log             *slog.Logger
}

// source is a leftover; node is "" for this node.
type source struct{ node, id string }

// run passes each leftover of the component to take, until that has succeeded.
func (c *collector) run(ctx context.Context, take func(context.Context, source) error) {
	failed := map[source]error{}
	collect := func(node string, ids []string) {
		for _, id := range ids {
			from := source{node, id}
			if errors.Is(failed[from], errConflict) {
				continue
			}
			err := take(ctx, from)
			if err == nil {
				c.log.Info("Collected the earlier segments of a stream", "from", node)
			} else if failed[from] == nil {
				c.log.Warn("cannot collect the earlier segments of a stream; they stay where they are", "from", node, "error", err)
			}
			failed[from] = err
		}
	}
	args, _ := json.Marshal(leftoverRequest{Room: c.room, Component: c.component})
	for {
		collect("", c.streams.Leftovers.of(c.room, c.component))
		for _, reply := range c.streams.Nodes.AskAll(ctx, QuestionLeftovers, args) {
			var ids []string
			if reply.Err == nil && json.Unmarshal(reply.Body, &ids) == nil {
				collect(reply.Node, ids)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(collectEvery):
		}
	}
}

func (c *collector) ask(ctx context.Context, from source, r leftoverRequest) ([]byte, error) {
	r.ID = from.id
	args, _ := json.Marshal(r)
	if from.node == "" {
		return c.streams.Leftovers.Answer(ctx, args)
	}
	return c.streams.Nodes.Ask(ctx, from.node, QuestionLeftovers, args)
}

func (c *collector) read(ctx context.Context, from source, name string) (data []byte, _ error) {
	for len(data) < maxFileSize {
		chunk, err := c.ask(ctx, from, leftoverRequest{Name: name, Offset: int64(len(data))})
		if data = append(data, chunk...); err != nil || len(chunk) < chunkSize {
			return data, err
		}
	}
	return nil, errTooLarge
}

func (c *collector) has(name string) bool {
	_, err := os.Lstat(filepath.Join(c.folder, name))
	return err == nil
}

// fetch reports whether it has added a file to the directory.
func (c *collector) fetch(ctx context.Context, from source, name string) (bool, error) {
	to := filepath.Join(c.folder, name)
	if c.has(name) {
		return false, nil
	}
	if o := c.streams.Leftovers.all()[from.id]; o != nil && os.Link(filepath.Join(o.folder, name), to) == nil {
		return true, nil
	}
	data, err := c.read(ctx, from, name)
	if err != nil || len(data) == 0 {
		return false, err
	}
	return true, writeMedia(to, data, c.stored)
}

// segments lists what is to be copied.
func (c *collector) segments(ctx context.Context, from source) (list []*segment, _ error) {
	if !c.stored {
		c.stream.mu.Lock()
		defer c.stream.mu.Unlock()
		return slices.DeleteFunc(slices.Clone(c.stream.segments), func(o *segment) bool { return !o.awaited }), nil
	}
	text, err := c.read(ctx, from, mediaName)
	if err != nil {
		return nil, err
	}
	if list, err = readPlaylist(string(text)); err != nil {
		return nil, err
	}
	claimUnnamed(list, c.stream.first, c.stream.lives())
	return list, c.onDisk(func(a *archive) error { return a.admits(list, c.own) })
}

func (c *collector) onDisk(do func(*archive) error) error {
	d, done := c.stream.disk, make(chan error, 1)
	d.add(0, func() error {
		if d.folder != c.folder {
			done <- errSplit
		} else {
			done <- do(&d.archive)
		}
		return nil
	})
	return <-done
}

func (c *collector) collect(ctx context.Context, from source) error {
	list, err := c.segments(ctx, from)
	if err != nil {
		return err
	}
	copied, seconds := false, 0.0
	for _, o := range slices.Backward(list) { // viewers wait for the newest
		// A live stream keeps its short window on any disk, and lists no more than twice that.
		if seconds += o.duration; seconds > 2*shortWindow && !c.has(segmentName(o.number)) && c.lowOnSpace() {
			return errLowSpace
		}
		for _, name := range []string{initName(o.init), segmentName(o.number)} {
			added, err := c.fetch(ctx, from, name)
			if err != nil {
				return err
			}
			copied = copied || added
		}
		if c.has(segmentName(o.number)) {
			c.stream.arrived(o.number, c.folder)
		}
	}
	if c.stored && len(list) > 0 {
		index, err := c.read(ctx, from, indexName)
		if err != nil {
			return err
		}
		if err := c.onDisk(func(a *archive) error { return c.merge(a, list, readSummary(string(index))) }); err != nil {
			return err
		}
	}
	c.release(ctx, from, copied)
	return nil
}

// merge runs on the disk's goroutine.
func (c *collector) merge(a *archive, list []*segment, m summary) error {
	if err := a.merge(list, c.stream.first, m); err != nil {
		return err
	}

	if c.stream.persistent {
		c.stream.extendEarlier(a)
	}
	return nil
}

func (c *collector) release(ctx context.Context, from source, copied bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	// A node that stops may leave before it responds. One that still has the leftover lists it again.
	if _, err := c.ask(ctx, from, leftoverRequest{Release: true, Copied: copied}); err != nil {
		c.log.Info("A node has not confirmed that it deleted its copy of a stream", "node", from.node, "reason", err)
	}
}
