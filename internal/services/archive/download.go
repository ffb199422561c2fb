package archive

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"time"
)

// A file of another node is read over the distribution connection, not by a redirect: clients
// behind a load balancer may not reach that node, and must not send it the API token.
const (
	// chunkSize is small, and a download has one request in flight, because heartbeats share
	// the connection.
	chunkSize = 256 << 10
	// MaxRelays is how many files of other nodes may be open. Each holds one chunk in memory.
	MaxRelays = 64
	headSize  = 4096
)

var errReplaced = errors.New("the file was replaced or truncated during the download")

// Download is an open file of a recording.
type Download struct {
	io.ReadSeekCloser
	Modified time.Time
}

// Open opens a file of a recording on the node that has it. Reads end with ctx.
// fs.ErrNotExist, ErrNodeFailed, ErrBusy.
func (a *Archive) Open(ctx context.Context, room, part, name string) (Download, error) {
	r := request{Room: room, Part: part, Name: name}
	switch file, info, err := a.Own.open(r); {
	case err == nil:
		return Download{file, info.ModTime()}, nil
	case !errors.Is(err, fs.ErrNotExist):
		return Download{}, err
	}
	others, failures := askOthers[*stat](ctx, a, questionStat, r)
	for _, other := range others {
		if other.value != nil {
			return a.openRemote(ctx, other.node, r, *other.value)
		}
	}
	return Download{}, cmp.Or(failed(failures), fs.ErrNotExist)
}

// OpenOn opens a file with the OpenAny of another node. Reads end with ctx. fs.ErrNotExist, ErrBusy.
func (a *Archive) OpenOn(ctx context.Context, node, room, part, name string) (Download, error) {
	r := request{Room: room, Part: part, Name: name, Any: true}
	var file *stat
	body, err := a.ask(ctx, node, questionStat, r.encode())
	if err == nil {
		err = json.Unmarshal(body, &file)
	}
	if err != nil || file == nil {
		return Download{}, cmp.Or(err, fs.ErrNotExist)
	}
	return a.openRemote(ctx, node, r, *file)
}

func (a *Archive) openRemote(ctx context.Context, node string, r request, file stat) (Download, error) {
	if a.relays.Add(1) > MaxRelays {
		a.relays.Add(-1)
		return Download{}, ErrBusy
	}
	r.File = file
	remote := &remoteFile{archive: a, ctx: ctx, node: node, request: r}
	return Download{relay{io.NewSectionReader(remote, 0, file.Size), a}, file.Modified}, nil
}

// relay holds one of the MaxRelays until it is closed.
type relay struct {
	io.ReadSeeker
	archive *Archive
}

func (r relay) Close() error {
	r.archive.relays.Add(-1)
	return nil
}

// remoteFile reads a file of another node, a chunk at a time. It is for one goroutine.
type remoteFile struct {
	archive *Archive
	ctx     context.Context //nolint:containedctx // the request's
	node    string
	request request // Offset is that of chunk
	chunk   []byte
}

// ReadAt implements io.ReaderAt, for ranges within the file's size.
func (f *remoteFile) ReadAt(p []byte, offset int64) (n int, err error) {
	for n < len(p) {
		at := offset + int64(n) - f.request.Offset
		if at < 0 || at >= int64(len(f.chunk)) {
			if err := f.fetch(offset + int64(n)); err != nil {
				return n, err
			}
			at = 0
		}
		n += copy(p[n:], f.chunk[at:])
	}
	return n, nil
}

func (f *remoteFile) fetch(offset int64) (err error) {
	f.request.Offset = offset
	f.chunk, err = f.archive.ask(f.ctx, f.node, questionRead, f.request.encode())
	if err == nil && len(f.chunk) == 0 {
		err = io.ErrUnexpectedEOF
	}
	if err != nil && f.ctx.Err() == nil { // the response has begun: the client only sees it end early
		f.archive.Logger.WarnContext(f.ctx, "Download of a recording from another node failed",
			"node", f.node, "room", f.request.Room, "file", f.request.Name, "error", err)
	}
	return err
}

// stat describes a file. The node opens the file again for each chunk, so Head tells a file
// that has grown from another one with the same name.
type stat struct {
	Size     int64     `json:"size"`
	Modified time.Time `json:"modified"`
	Head     uint32    `json:"head"` // checksum of the first bytes
}

func headOf(file *os.File, size int64) (uint32, error) {
	sum := crc32.NewIEEE()
	_, err := io.Copy(sum, io.NewSectionReader(file, 0, min(size, headSize)))
	return sum.Sum32(), err
}

func (n *Node) open(r request) (*os.File, fs.FileInfo, error) {
	if n.Library == nil {
		return nil, nil, fs.ErrNotExist
	}
	open := n.Library.Open
	if r.Any && n.OpenAny != nil {
		open = n.OpenAny
	}
	file, err := open(r.Room, r.Part, r.Name)
	if err != nil {
		return nil, nil, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, nil, errors.Join(err, file.Close())
	}
	return file, info, nil
}

// stat returns nil if the node does not have the file.
func (n *Node) stat(r request) (*stat, error) {
	file, info, err := n.open(r)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer file.Close()
	head, err := headOf(file, info.Size())
	return &stat{info.Size(), info.ModTime(), head}, err
}

// read returns one chunk as it is, not as JSON.
func (n *Node) read(r request) ([]byte, error) {
	file, info, err := n.open(r)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	head, err := headOf(file, r.File.Size)
	if err != nil {
		return nil, err
	}
	if head != r.File.Head || info.Size() < r.File.Size {
		return nil, errReplaced
	}
	chunk := make([]byte, min(max(r.File.Size-r.Offset, 0), chunkSize))
	_, err = file.ReadAt(chunk, r.Offset)
	return chunk, err
}
