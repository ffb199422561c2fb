package server

import (
	"context"
	"net"
	"time"

	"github.com/fjord-media/fjord/cluster"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/wire/overview"
	"github.com/fjord-media/fjord/room"
)

// The packages http and cluster find these interfaces by type assertions. A value that loses one of the methods
// would still compile, and silently lack the feature. An interface that its package does not export is repeated here.
var (
	_ httpapi.Cordoner   = clusterView{}
	_ httpapi.Forgetter  = clusterView{}
	_ httpapi.Mover      = clusterView{}
	_ httpapi.PortLister = clusterView{}
	_ httpapi.Stayer     = clusterView{}
	_ interface {        // remover of http
		Remove(ctx context.Context, wait time.Duration, o overview.RemovalOptions) error
		Removal(ctx context.Context) (overview.Removal, error)
		HoldUntilEnd(conn net.Conn)
	} = clusterView{}

	_ httpapi.NodeComponents = member{}
	_ httpapi.NodeInviter    = member{}
	_ room.Moderator         = member{}
	_ room.PeerRemover       = member{}

	_ httpapi.PeerPlacer = (*cluster.Router)(nil)

	_ cluster.BindingSigner = (*frontend)(nil)
	_ cluster.HidingSigner  = (*frontend)(nil)
)
