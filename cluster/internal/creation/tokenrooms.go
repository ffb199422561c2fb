package creation

import (
	"context"
	"slices"

	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/cluster/internal/roomid"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/room"
)

// tokenCheck returns an error if a join token may not create its room. It is nil for other creations.
type tokenCheck func(context.Context) error

// during runs the check while the id is being reserved, because both wait for all other nodes.
func (check tokenCheck) during(ctx context.Context, reserved func() (*roomid.Reservation, error)) (*roomid.Reservation, error) {
	if check == nil {
		return reserved()
	}
	refusal := check(ctx)
	held, err := reserved()
	if refusal == nil {
		return held, err
	}
	if held != nil {
		held.Close("")
	}
	return nil, refusal
}

// keepNodesWithIdentities drops the candidates that could not admit the peer of a join token, or
// lack the dialect of the room.
func (p *attempts) keepNodesWithIdentities(ctx context.Context) {
	p.Client.AwaitProbes(ctx, func(x *members.Node) bool { return x.Server && !x.Probed })
	p.loads = slices.DeleteFunc(slices.Clone(p.loads), func(l placement.Load) bool {
		x := p.Members.Get(l.Node)
		return !x.Identities || p.cfg.Dialect != "" && !slices.Contains(x.Info.Dialects, p.cfg.Dialect)
	})
}

// CreateForToken creates the room of a join token, unless check fails, on a node that supports identities.
func (r *Creator) CreateForToken(ctx context.Context, cfg room.Config, check func(context.Context) error) error {
	cfg.Attributes = roomattr.Encode(roomattr.Apply(roomattr.Decode(cfg.Attributes), map[string]string{roomattr.Implicit: "true"}))
	_, err := r.createNew(ctx, cfg, check)
	return err
}
