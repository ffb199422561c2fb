package diskcopy

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"path/filepath"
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
	files, err := readFiles(d.directory(item.Room, item.Part))
	return err == nil && len(files) == 0
}
