package diskcopy

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/fjord-media/fjord/internal/wire/overview"
)

// order starts a copy, or without Item asks for its progress.
type order struct {
	ID   string `json:"id"`
	From string `json:"from,omitempty"`
	Item *Item  `json:"item,omitempty"`
}

type receipt struct {
	Bytes int64  `json:"bytes"`
	Room  string `json:"room,omitempty"` // under which the verified copy is stored
	Error string `json:"error,omitempty"`
}

// Send copies a recording or a stream to a node, and returns the room id that the copy has there.
// progress gets the bytes so far. fs.ErrNotExist says that the item was deleted or uploaded.
func (d *Disk) Send(ctx context.Context, item Item, node string, progress func(bytes int64)) (room string, err error) {
	if item, err = item.read(); err != nil || len(item.Files) == 0 {
		return "", cmp.Or(err, fs.ErrNotExist)
	}
	for i, f := range item.Files {
		if item.Files[i].Sum, err = checksum(filepath.Join(item.Path, f.Name)); err != nil || ctx.Err() != nil {
			return "", cmp.Or(err, ctx.Err())
		}
	}
	for o := (order{ID: rand.Text(), From: d.Cluster.Self().Node, Item: &item}); ; o.Item = nil {
		var r receipt
		switch err := d.ask(ctx, node, requestCopy, o, &r); {
		case err != nil:
			return "", err
		case r.Room != "":
			return r.Room, nil
		case r.Error != "" && d.isGone(item):
			return "", fs.ErrNotExist
		case r.Error != "":
			return "", errors.New(r.Error)
		}
		progress(r.Bytes)
	}
}

func (d *Disk) isGone(item Item) bool {
	item.Path = d.directory(item.Room, item.Part)
	item, err := item.read()
	return err == nil && len(item.Files) == 0
}

// Share returns a node that stays and has one file of a part. Unless there is one already, it copies
// the file to the preferred node, or else to any other. fs.ErrNotExist says that the file was deleted.
func (d *Disk) Share(ctx context.Context, room, part, name, preferred string) (Node, error) {
	item, err := Item{Kind: overview.UnsharedRecording, Room: room, Part: part, Path: d.directory(room, part), only: name}.read()
	if err != nil || len(item.Files) == 0 {
		return Node{}, cmp.Or(err, fs.ErrNotExist)
	}
	s := d.survey(ctx, []Item{item})
	if len(s.Held) > 0 {
		return s.Held[0].By, nil
	}
	targets, err := s.Targets("", item.Bytes)
	if at := slices.IndexFunc(targets, func(n Node) bool { return n.Name == preferred }); at > 0 {
		targets[0], targets[at] = targets[at], targets[0]
	}
	for _, target := range targets {
		_, err = d.Send(ctx, item, target.Name, func(int64) {})
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			return target, err
		}
		err = fmt.Errorf("%s: %w", target.Name, err)
	}
	return Node{}, err
}
