package room

import (
	"context"

	"github.com/fjord-media/fjord/internal/rules/roomerr"

	"github.com/fjord-media/fjord/internal/rules/project"
)

// ErrProjectLimit is one of the two below. A protocol without a response for it has that of a full room.
var ErrProjectLimit = roomerr.Refine(ErrPeerLimit, "project_limit", "project_limit", "the project has reached a limit")

// Clients compare the texts of these two, so neither may change.
var (
	ErrProjectRooms = roomerr.Refine(ErrProjectLimit, "project_rooms", "project_limit", "the project has reached its limit of rooms")
	ErrProjectPeers = roomerr.Refine(ErrProjectLimit, "project_peers", "project_limit", "the project has reached its limit of peers")
)

// ErrNoProject refuses a room whose id begins with the prefix of a project that does not exist.
var ErrNoProject = roomerr.Refine(ErrNotFound, "no_project", "no_project", "the project of its id does not exist")

// PeerKey names a peer in a cluster. It begins with the room's id, and so tells the project too.
func PeerKey(id ID, peer string) string { return string(id) + "/" + peer }

// Reserve checks a limit of a project before a room or a peer is added, and holds a place until release is called.
// ErrProjectLimit, ErrNoProject.
type Reserve func(ctx context.Context, key string) (release func(), _ error)

// Call also works on nil, which has no limit.
func (r Reserve) Call(ctx context.Context, key string) (release func(), _ error) {
	if r == nil {
		return func() {}, nil
	}
	return r(ctx, key)
}

// Check is Call without holding a place.
func (r Reserve) Check(ctx context.Context, key string) error {
	release, err := r.Call(ctx, key)
	if err == nil {
		release()
	}
	return err
}

// ProjectLimits are those that a join may reach.
type ProjectLimits struct{ Rooms, Peers Reserve }

// CheckPeer takes "" for a peer that does not exist yet. ErrProjectPeers, ErrNoProject.
func (l ProjectLimits) CheckPeer(ctx context.Context, id ID, peer string) error {
	return l.Peers.Check(ctx, PeerKey(id, peer))
}

// NewIDIn is NewID for the project of a context, see project.Only.
func NewIDIn(ctx context.Context) ID {
	of, _ := project.OnlyIn(ctx)
	return ID(of.Prefix()) + NewID()
}
