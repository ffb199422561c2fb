package archive

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// Library is the output of this node's recording components.
type Library interface {
	// Names returns the recordings of a room. They have only Room, Part and Started.
	Names(room string) ([]Recording, error)
	// Newest is Names for the newest recordings of the rooms that inRoom selects, or of all if it is nil. It adds those
	// that also names by room and part, which the limit does not count, and counts the rest.
	Newest(limit int, also map[[2]string]bool, inRoom func(string) bool) (_ []Recording, omitted int, _ error)
	// Describe returns one recording, without its Node. fs.ErrNotExist.
	Describe(room, part string) (Recording, error)
	// Open opens a file of a recording. fs.ErrNotExist.
	Open(room, part, name string) (*os.File, error)
	// Delete deletes a recording, and cancels its upload. fs.ErrNotExist, ErrRunning.
	Delete(room, part string) error
}

// Node is what one node has recorded.
type Node struct {
	Name    string  // "" when it is not distributed
	Address string  // of its HTTP listener
	Library Library // nil: no recordings
	// Continued returns the known recordings with several parts, of a room or of all. Their parts
	// are Uploaded or Unavailable. nil: there are none.
	Continued func(room string) []Recording

	Streams string                   // folder of persistent streams, which has one for each room
	Catalog Catalog                  // nil: its streams have no ids
	Live    func(room string) bool   // whether a stream is being added to a room's
	Earlier func(room string) bool   // whether that had a recording before; nil: none had
	Pending func(folder string) bool // whether a folder waits for its upload; nil: none does
	// Life is that of the room which has last added to a stream. unfinished says that only the live stream is of that
	// life. nil: unknown.
	Life func(room string) (life int64, unfinished bool)
	// OpenAny opens any file of a part or, without one, of a stream, for a copy. nil: none is copied.
	OpenAny func(room, part, name string) (*os.File, error)
	// Digest is equal for a room's stream and its copies; nil or "": unknown.
	Digest func(room string) string
	// Written is the time of the last write to a part or, without one, to a stream; nil or zero: unknown, or it is in use.
	Written func(room, part string) time.Time
}

// Requests between nodes. Their names and fields are shared with other releases.
const (
	questionList    = "recordings_list"
	questionStatus  = "recordings_status"
	questionDelete  = "recordings_delete"
	questionStat    = "recordings_stat"
	questionRead    = "recordings_read"
	questionStreams = "recordings_streams"

	questionStreamDetails = "recordings_stream_details"
	questionFindStream    = "recordings_find_stream"
	questionDeleteStream  = "recordings_delete_stream"
)

// request holds the arguments of any of them.
type request struct {
	Room   string `json:"room"`
	Part   string `json:"part,omitempty"` // "": the room's persistent stream
	Name   string `json:"name,omitempty"`
	Search string `json:"search,omitempty"` // a list has only the rooms with this name, or whose id contains it in any case
	Force  bool   `json:"force,omitempty"`
	Whole  bool   `json:"whole,omitempty"`  // list recordings with their parts, not directories
	Any    bool   `json:"any,omitempty"`    // the file is opened with OpenAny
	Digest bool   `json:"digest,omitempty"` // the status of a stream has it
	Age    bool   `json:"age,omitempty"`    // a status has Written
	Limit  int    `json:"limit,omitempty"`
	Offset int64  `json:"offset,omitempty"`
	File   stat   `json:"file,omitzero"` // what the file was when the download began
	// Exact limits a search to the rooms that it names exactly, or with false to the others.
	Exact *bool `json:"exact,omitempty"`
	// Only limits a list to these directories of Room, and to the recording that Part names. In a list of streams, it has rooms.
	Only []string `json:"only,omitempty"`
	// Stream is the id of one stream of Room, and OnlyStreams limits a list of streams further than Only.
	Stream      string   `json:"stream,omitempty"`
	OnlyStreams []string `json:"onlyStreams,omitempty"`
	// Catalog says that the status of a stream has Streams.
	Catalog bool `json:"catalog,omitempty"`
	// Rooms limits a list to those of a project.
	Rooms project.Filter `json:"rooms,omitzero"`
}

func (r request) encode() []byte {
	b, _ := json.Marshal(r) // strings and numbers
	return b
}

// Handlers serve the requests of other nodes.
func (n *Node) Handlers() map[string]func(context.Context, []byte) ([]byte, error) {
	return map[string]func(context.Context, []byte) ([]byte, error){
		questionList:    handler(inJSON(n.list)),
		questionStatus:  handler(inJSON(n.status)),
		questionDelete:  handler(inJSON(n.delete)),
		questionStat:    handler(inJSON(n.stat)),
		questionRead:    handler(n.read),
		questionStreams: handler(inJSON(n.storedStreams)),

		questionStreamDetails: handler(inJSON(n.streamDetails)),
		questionFindStream:    handler(inJSON(n.findStream)),
		questionDeleteStream:  handler(inJSON(n.deleteStream)),
	}
}

func handler(handle func(request) ([]byte, error)) func(context.Context, []byte) ([]byte, error) {
	return func(_ context.Context, args []byte) ([]byte, error) {
		var r request
		if err := json.Unmarshal(args, &r); err != nil {
			return nil, err
		}
		return handle(r)
	}
}

func inJSON[T any](handle func(request) (T, error)) func(request) ([]byte, error) {
	return func(r request) ([]byte, error) {
		value, err := handle(r)
		if err != nil {
			return nil, err
		}
		return json.Marshal(value)
	}
}

// status is what a node has of a recording or a persistent stream.
type status struct {
	State   State  `json:"state"` // "": nothing
	Address string `json:"address"`
	Earlier bool   `json:"earlier,omitempty"` // it serves a stream's recording as it was before
	Digest  string `json:"digest,omitempty"`  // see Node
	// Life and Unfinished are the results of Node.Life.
	Life       int64     `json:"life,omitempty"`
	Unfinished bool      `json:"unfinished,omitempty"`
	Written    time.Time `json:"written,omitzero"` // see Node
	Streams    []Stream  `json:"streams,omitempty"`
}

// stored reports whether the node has it, and no longer writes it.
func (s status) stored() bool { return s.State != "" && s.State != Running }

// plays reports whether the node serves a stream to viewers.
func (s status) plays() bool { return s.stored() || s.Earlier }

// refusal is why the node must not delete it, or nil.
func (s status) refusal(force bool) error {
	switch {
	case s.State == Running:
		return ErrRunning
	case s.State == Uploading && !force:
		return ErrUploading
	}
	return nil
}

func (n *Node) status(r request) (status, error) {
	s, err := n.state(r)
	if r.Age && s.State == Finished && n.Written != nil {
		s.Written = n.Written(r.Room, r.Part)
	}
	return s, err
}

func (n *Node) state(r request) (status, error) {
	if r.Part == "" {
		s := status{State: n.streamState(r.Room), Address: n.Address, Earlier: n.Earlier != nil && n.Earlier(r.Room)}
		if s.State != "" && n.Life != nil {
			s.Life, s.Unfinished = n.Life(r.Room)
		}
		if r.Digest && n.Digest != nil {
			s.Digest = n.Digest(r.Room)
		}
		if r.Catalog {
			s.Streams = n.catalog(r.Room)
		}
		return s, nil
	}
	found, err := n.describe(r.Room, r.Part)
	if err != nil || found.State == "" {
		return status{}, err
	}
	return status{State: found.State, Address: n.Address}, nil
}

// isRoomFolder reports whether a name from a client can be that of a room's directory.
func isRoomFolder(room string) bool {
	return filepath.IsLocal(room) && room != "." && room != Incoming && filepath.Base(room) == room
}

func (n *Node) streamState(room string) State {
	if !isRoomFolder(room) {
		return ""
	}
	folder := filepath.Join(n.Streams, room)
	switch info, err := os.Lstat(folder); {
	case err != nil || !info.IsDir():
		return ""
	case n.Live(room):
		return Running
	case n.Pending != nil && n.Pending(folder):
		return Uploading
	}
	return Finished
}

// delete reports whether there was something to delete. It checks the state again, which may
// have changed since the requesting node saw it.
func (n *Node) delete(r request) (bool, error) {
	s, err := n.status(r)
	if err != nil || s.State == "" {
		return false, err
	}
	if err := s.refusal(r.Force); err != nil {
		return false, err
	}
	if r.Part == "" {
		return true, durable.RemoveAll(filepath.Join(n.Streams, r.Room))
	}
	if err = n.Library.Delete(r.Room, r.Part); errors.Is(err, fs.ErrNotExist) {
		return false, nil // its upload has just finished
	}
	return true, err
}
