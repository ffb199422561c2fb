package hls

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/fjord-media/fjord/internal/state/nodes"
)

// QuestionFile is the request that Streams.Answer serves.
const QuestionFile = "hls_file"

// StatusMoved says that the stream is not on the node that was asked. Viewers never get it.
const StatusMoved = http.StatusMisdirectedRequest

// Limits of requests for another node's streams, which viewers cause without authentication.
const (
	maxFetches = 128
	maxCached  = 64 << 20
	cacheFor   = 2 * targetDuration * time.Second
	remoteWait = 2 * time.Second // below the timeout of requests between nodes
)

// fileRequest gets a status in two bytes, and then a chunk of media or a whole playlist as gzip.
type fileRequest struct {
	Room, Name, Query string
	Life              int64 `json:",omitzero"`
	Live              bool  // a stream that has ended counts as moved
	Stored            bool  // it is for the persistent stream
	Offset            int64
}

func (r fileRequest) isPlaylist() bool { return strings.HasSuffix(r.Name, ".m3u8") }

// Answer serves the Relay of another node.
func (l *Streams) Answer(ctx context.Context, args []byte) ([]byte, error) {
	var r fileRequest
	if err := json.Unmarshal(args, &r); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, remoteWait)
	defer cancel()
	f, status := l.openFor(ctx, r)
	if f != nil {
		defer f.Close()
	}
	if r.Live && !l.Live(r.Room, r.Life) {
		status = StatusMoved
	}
	b := bytes.NewBuffer(binary.BigEndian.AppendUint16(nil, uint16(status)))
	var err error
	switch {
	case status != http.StatusOK:
	case f.text != nil:
		_, err = b.ReadFrom(f.Gzipped())
	case r.isPlaylist():
		var plain []byte
		if plain, err = io.ReadAll(f); err == nil {
			_, err = b.ReadFrom(new(history).followedBy(plain).gzipped().reader())
		}
	default:
		if _, err = f.Seek(r.Offset, io.SeekStart); err == nil {
			_, err = b.ReadFrom(io.LimitReader(f, spool.ChunkSize))
		}
	}
	return b.Bytes(), err
}

func (l *Streams) openFor(ctx context.Context, r fileRequest) (f *File, status int) {
	_, isMedia := parseMediaName(r.Name)
	switch {
	case !r.Stored:
		query, _ := url.ParseQuery(r.Query) // the relay has encoded it
		return l.Open(ctx, r.Room, r.Life, r.Name, query)
	case isMedia || r.isPlaylist():
		f = l.OpenStored(r.Room, r.Life, r.Name)
	}
	if f == nil {
		return nil, http.StatusNotFound
	}
	return f, http.StatusOK
}

// Relay gets files from the streams of other nodes. Viewers of the same file share one transfer.
type Relay struct {
	Nodes nodes.Cluster

	mu      sync.Mutex
	fetches map[fetchKey]*fetch
	cached  []*fetch // the oldest first
	size    int      // of the cached
}

type fetchKey struct {
	node    string
	request fileRequest
}

type fetch struct {
	fetchKey
	done   chan struct{}
	at     time.Time
	status int
	data   []byte
	text   *text
}

// Open is Streams.Open on another node. A node that does not respond gives StatusMoved.
func (r *Relay) Open(ctx context.Context, node string, live bool, room string, life int64, name string, query url.Values) (*File, int) {
	request, directives := fileRequest{Room: room, Life: life, Name: name, Live: live}, url.Values{}
	for _, key := range []string{"_HLS_msn", "_HLS_part", "_HLS_skip"} {
		if request.isPlaylist() && query.Has(key) {
			directives.Set(key, query.Get(key))
		}
	}
	request.Query = directives.Encode()
	return r.open(ctx, node, request)
}

// OpenStored is Streams.OpenStored on another node.
func (r *Relay) OpenStored(ctx context.Context, node, room string, life int64, name string) (*File, int) {
	return r.open(ctx, node, fileRequest{Room: room, Life: life, Name: name, Stored: true})
}

func (r *Relay) open(ctx context.Context, node string, request fileRequest) (*File, int) {
	f, first := r.join(fetchKey{node, request})
	if f == nil {
		return nil, http.StatusServiceUnavailable
	}
	if first {
		func() {
			f.status = http.StatusServiceUnavailable // for the other viewers, if run panics
			defer r.finish(f)
			f.status = f.run(context.WithoutCancel(ctx), r.Nodes)
		}()
	}
	switch <-f.done; {
	case f.status != http.StatusOK:
		return nil, f.status
	case f.text != nil:
		return &File{ReadSeeker: f.text.plain.reader(), text: f.text}, f.status
	}
	return memoryFile(time.Time{}, f.data), f.status
}

func (r *Relay) join(key fetchKey) (f *fetch, first bool) {
	r.Expire()
	r.mu.Lock()
	defer r.mu.Unlock()
	if f = r.fetches[key]; f != nil || len(r.fetches)-len(r.cached) >= maxFetches {
		return f, false
	}
	if r.fetches == nil {
		r.fetches = map[fetchKey]*fetch{}
	}
	r.fetches[key] = &fetch{fetchKey: key, done: make(chan struct{})}
	return r.fetches[key], true
}

func (r *Relay) finish(f *fetch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if f.status == http.StatusOK && f.text == nil && f.request.Live { // others may be deleted at any time
		f.at, r.cached, r.size = time.Now(), append(r.cached, f), r.size+len(f.data)
	} else {
		delete(r.fetches, f.fetchKey)
	}
	close(f.done)
}

// Expire frees the media that live viewers no longer request.
func (r *Relay) Expire() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.cached) > 0 && (r.size > maxCached || time.Since(r.cached[0].at) > cacheFor) {
		delete(r.fetches, r.cached[0].fetchKey)
		r.size -= len(r.cached[0].data)
		r.cached[0], r.cached = nil, r.cached[1:]
	}
}

func (f *fetch) run(ctx context.Context, peers nodes.Cluster) int {
	for r := f.request; r.Offset < spool.MaxFileSize; r.Offset += spool.ChunkSize {
		args, _ := json.Marshal(r)
		response, err := peers.Ask(ctx, f.node, QuestionFile, args)
		if err != nil || len(response) < 2 {
			return StatusMoved
		}
		if status := int(binary.BigEndian.Uint16(response)); status != http.StatusOK {
			return status
		}
		if f.data = append(f.data, response[2:]...); r.isPlaylist() {
			return f.unpack()
		} else if len(response)-2 < spool.ChunkSize {
			return http.StatusOK
		}
	}
	return http.StatusServiceUnavailable
}

func (f *fetch) unpack() int {
	packed, err := gzip.NewReader(bytes.NewReader(f.data))
	if err != nil {
		return http.StatusServiceUnavailable
	}
	plain, err := io.ReadAll(io.LimitReader(packed, spool.MaxFileSize))
	if err != nil {
		return http.StatusServiceUnavailable
	}
	f.text = &text{pieces{plain}, func() pieces { return pieces{f.data} }}
	return http.StatusOK
}
