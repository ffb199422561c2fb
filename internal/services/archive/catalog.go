package archive

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"
)

// Catalog tells apart the stored streams that a node has under one room id.
type Catalog interface {
	// List returns them without Node, Room and Size. It has none if their playlist is unreadable.
	List(room string) []Stream
	// Find reports false if the node has no stream with an id.
	Find(room, id string) (FoundStream, bool)
	// Size is the number of bytes of a stream's media.
	Size(room, id string) int64
	// Delete also cancels the stream's upload. fs.ErrNotExist, ErrInUse.
	Delete(room, id string) error
}

// ErrInUse says that a node cannot delete a stream at this moment.
var ErrInUse = errors.New("another stream of the room is moving or ending")

// Stream is a persistent stream that has ended.
type Stream struct {
	Node string `json:"-"`
	Room string `json:"room"`
	// ID is "" for a whole directory whose streams the node cannot tell apart. That has only Ended and Size.
	ID       string        `json:"id,omitempty"`
	Scope    int64         `json:"scope,omitempty"` // of a signature that opens it alone
	Lives    []int64       `json:"lives,omitempty"` // of its room, the present one first
	Started  time.Time     `json:"started,omitzero"`
	Ended    time.Time     `json:"ended"`
	Duration time.Duration `json:"duration,omitempty"`
	Size     int64         `json:"size,omitempty"` // bytes
}

// FoundStream is what a node says about a stream that a request names by its id.
type FoundStream struct {
	Stream
	State   State     `json:"state"` // "": the node does not have it
	Written time.Time `json:"-"`     // the last write to its files; zero: unknown
	Address string    `json:"address"`
	Appends bool      `json:"appends,omitempty"` // the node adds a later stream to the directory
}

func (n *Node) catalog(room string) []Stream {
	if n.Catalog == nil || !isRoomFolder(room) {
		return nil
	}

	list := n.Catalog.List(room)
	for i := range list {
		list[i].Room = room
	}
	return list
}

func (n *Node) findStream(r request) (FoundStream, error) {
	if n.Catalog == nil || !isRoomFolder(r.Room) {
		return FoundStream{}, nil
	}

	found, _ := n.Catalog.Find(r.Room, r.Stream) // one that is missing has no state
	found.Address, found.Appends = n.Address, n.Live(r.Room)
	return found, nil
}

// deleteStream reports whether there was something to delete. It checks the state again, as delete does.
func (n *Node) deleteStream(r request) (bool, error) {
	found, _ := n.findStream(r)
	if found.State == "" {
		return false, nil
	}
	if err := (status{State: found.State}).refusal(r.Force); err != nil {
		return false, err
	}

	err := n.Catalog.Delete(r.Room, r.Stream)
	return err == nil, ignoreAbsence(err)
}

// streamHolders are the nodes that have a stream. It fails only if there is none: fs.ErrNotExist, ErrNodeFailed.
// An id names one set of files, so any further holder has a copy, or shares the disk.
func (a *Archive) streamHolders(ctx context.Context, r request) ([]answer[FoundStream], error) {
	own, _ := a.Own.findStream(r)
	holders, failures := askOthers[FoundStream](ctx, a, questionFindStream, r)
	holders = append(holders, answer[FoundStream]{a.Own.Name, own})
	holders = slices.DeleteFunc(holders, func(h answer[FoundStream]) bool { return h.value.State == "" })
	if len(holders) == 0 {
		return nil, cmp.Or(failed(a.withAbsent(failures)), fs.ErrNotExist)
	}
	return holders, nil
}

// FindStream finds a node that has the stream with an id: this one if it has. fs.ErrNotExist, ErrNodeFailed.
func (a *Archive) FindStream(ctx context.Context, room, id string) (FoundStream, error) {
	r := request{Room: room, Stream: id}
	if own, _ := a.Own.findStream(r); own.State != "" {
		return own, nil
	}

	holders, err := a.streamHolders(ctx, r)
	if err != nil {
		return FoundStream{}, err
	}
	return holders[0].value, nil
}

// DeleteStreamByID deletes one stream on the nodes that have it, whichever others are down. It deletes nothing if one of
// them refuses: ErrRunning, or ErrUploading without force. fs.ErrNotExist, ErrNodeFailed.
func (a *Archive) DeleteStreamByID(ctx context.Context, room, id string, force bool) error {
	r := request{Room: room, Stream: id, Force: force}
	holders, err := a.streamHolders(ctx, r)
	if err != nil {
		return err
	}
	for _, h := range holders {
		if err := (status{State: h.value.State}).refusal(force); err != nil {
			return onNode(h.node, err)
		}
	}

	// On a shared disk, only the node that writes the playlist can change it.
	if i := slices.IndexFunc(holders, func(h answer[FoundStream]) bool { return h.value.Appends }); i > 0 {
		holders[0], holders[i] = holders[i], holders[0]
	}

	var done NodeError
	for _, h := range holders {
		isOwn := h.node == a.Own.Name
		if isOwn {
			_, err = a.Own.deleteStream(r)
		} else {
			_, err = a.ask(ctx, h.node, questionDeleteStream, r.encode())
		}

		switch {
		case err == nil:
			done.addDeleted(h.node)
		case isOwn && !errors.Is(err, ErrInUse):
			return err
		default:
			done.add(Failure{h.node, err})
		}
	}
	return done.orNil()
}
