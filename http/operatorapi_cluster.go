package httpapi

import (
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// ClusterView is what GET /cluster shows and what draining is done by.
type ClusterView interface {
	// Cluster describes this node and all others that it knows. With ask the
	// members are asked for their usage first, which takes up to half a second.
	Cluster(ctx context.Context, ask bool) ClusterReport
	// Drain begins to drain this node; it ends when no room is left, or after
	// wait (0: whenever that is).
	Drain(wait time.Duration) error
	// Undrain takes that back. ErrNotUndone when the node is already ending.
	Undrain() error
	// DrainAndStay is Drain for a node that stays up without rooms until Undrain. ErrNotUndone when it
	// is already ending.
	DrainAndStay(wait time.Duration) error
	// CanMoveCalls reports whether rooms span nodes.
	CanMoveCalls() bool
	// MoveCalls follows the start of a drain, and holds until Undrain.
	MoveCalls()

	// Remove begins a drain after which no data is lost but what the options give up. Its error,
	// unless that is ErrNotUndone, says why the node has not begun.
	Remove(ctx context.Context, wait time.Duration, o overview.RemovalOptions) error
	Removal(ctx context.Context) (overview.Removal, error)
	// HoldUntilEnd writes the last Removal to a connection, which closes when the process ends. It
	// returns when the connection has closed.
	HoldUntilEnd(conn net.Conn)

	// Cordon stops the placement of rooms on a node. A *CordonError of these three is sent to the client.
	Cordon(ctx context.Context, node string) (CordonStatus, error)
	Uncordon(ctx context.Context, node string) (CordonStatus, error)
	CordonStatus(ctx context.Context, node string) (CordonStatus, error)

	// Forget stops all nodes from reporting one that will not be back as missing. ErrUnknownNode, ErrLinkedNode.
	Forget(node string) error
	// Ports lists the ports that are open now.
	Ports(ctx context.Context) PortReport
}

// Errors of ClusterView.Forget.
var (
	ErrUnknownNode = errors.New("no such node is known")
	ErrLinkedNode  = errors.New("the node is linked") // words:ok: a REST error
)

// ErrNotUndone says that a drain cannot be taken back any more.
var ErrNotUndone = errors.New("the node is ending")

// ClusterReport is this node and those that it knows.
type ClusterReport struct {
	Node          string           `json:"node"` // "" when not distributed
	Release       string           `json:"release"`
	Draining      bool             `json:"draining"`
	Refusing      bool             `json:"refusing"` // takes no new rooms: drains, is full or is cordoned
	NotReady      string           `json:"notReady"` // why; "" when it is ready
	Usage         UsageJSON        `json:"usage"`
	Peers         int              `json:"peers"`         // in the rooms of this node
	Members       int              `json:"members"`       // media servers, this one included
	ExpectedNodes int              `json:"expectedNodes"` // 0: not known
	Warnings      []string         `json:"warnings"`
	Cordons       []string         `json:"cordons,omitempty"` // the cordoned nodes, this one and unknown ones included
	Nodes         []ClusterNode    `json:"nodes"`             // the others, by name
	Trunks        []overview.Trunk `json:"trunks,omitempty"`  // where rooms span nodes
	Paths         []overview.Path  `json:"paths,omitempty"`   // to each connected member

	// WaitsFor names what keeps a drain from ending.
	WaitsFor []string `json:"waitsFor,omitempty"`

	// UnknownVariables are the FJ_ names that the node ignores.
	UnknownVariables []string `json:"unknownVariables,omitempty"`
}

// UsageJSON is a node's load.
type UsageJSON struct {
	ForwardedTracks int `json:"forwardedTracks"`
	Rooms           int `json:"rooms"`
}

// ClusterNode is another node. Unknown times and numbers are null.
type ClusterNode struct {
	Node      string     `json:"node"`
	State     string     `json:"state"` // unknown, dialling, up or down
	Since     *time.Time `json:"since"`
	Kind      string     `json:"kind"`           // fjord, fishjam-0.6, fishjam-main, jellyfish-0.5, other or unknown
	Release   string     `json:"release"`        // of a Fjord node
	Address   string     `json:"address"`        // FJ_HOST of a Fjord node
	Wanted    bool       `json:"wanted"`         // a discovery strategy names it
	Missing   bool       `json:"missing"`        // not linked, and it should be
	Gone      bool       `json:"gone,omitempty"` // not connected, and DNS no longer lists it
	Cordoned  bool       `json:"cordoned,omitempty"`
	Left      bool       `json:"left"` // it shut down gracefully
	Hidden    bool       `json:"hidden"`
	Dialled   bool       `json:"dialled"`  // up: this node dialled
	LeftOut   bool       `json:"leftOut"`  // not asked at present, since it missed a deadline
	Refusing  bool       `json:"refusing"` // takes no new rooms
	Usage     *UsageJSON `json:"usage"`
	Reason    string     `json:"reason"`    // why it is not up: a short stable word
	Detail    string     `json:"detail"`    // the whole story
	Attempts  int        `json:"attempts"`  // failed ones since it was last up
	NextRetry *time.Time `json:"nextRetry"` // nil: none is planned
}

// showCluster is GET /cluster.
func (a *operatorAPI) showCluster(c *gin.Context) {
	writeJSON(c.Writer, http.StatusOK, data{a.Cluster.Cluster(c.Request.Context(), true)})
}

// drain is POST /drain: {"timeout": seconds, "stay": boolean, "move": boolean}; without a timeout the
// node waits for its rooms however long that takes, and without stay it ends then.
func (a *operatorAPI) drain(c *gin.Context) {
	wait := time.Duration(0)
	params := paramsOf(c.Request)
	if v, ok := params.get("timeout"); ok && v != nil {
		seconds, ok := jsonvalue.Integer(v)
		if !ok || seconds < 0 || seconds > maxDrainSeconds {
			writeError(c.Writer, http.StatusBadRequest, "Expected timeout to be a number of seconds, got: "+inspect(v))
			return
		}
		wait = time.Duration(seconds) * time.Second
	}
	begin := a.Cluster.Drain
	if v, ok := params.get("stay"); ok && v != nil {
		stay, ok := room.ReadBoolean(v)
		if !ok {
			writeError(c.Writer, http.StatusBadRequest, "Expected stay to be a boolean, got: "+inspect(v))
			return
		}
		if stay {
			begin = a.Cluster.DrainAndStay
		}
	}
	v, _ := params.get("move")
	move, isBool := room.ReadBoolean(v)
	switch {
	case v != nil && !isBool:
		writeError(c.Writer, http.StatusBadRequest, "Expected move to be a boolean, got: "+inspect(v))
		return
	case move && !a.Cluster.CanMoveCalls():
		writeError(c.Writer, http.StatusBadRequest, "Calls can move only between nodes with FJ_ROOM_ROUTING=spanning")
		return
	}
	if remove, options, ok := removalOf(c); !ok {
		return
	} else if remove {
		a.remove(c, wait, options)
		return
	}
	switch err := begin(wait); {
	case errors.Is(err, ErrNotUndone):
		writeError(c.Writer, http.StatusConflict, err.Error())
	case err != nil:
		a.errors.internalError(c, err)
	default:
		if move {
			a.Cluster.MoveCalls()
		}
		c.Status(http.StatusAccepted)
		c.Writer.WriteHeaderNow()
	}
}

// maxDrainSeconds is a week.
const maxDrainSeconds = 7 * 24 * 60 * 60

// undrain is DELETE /drain.
func (a *operatorAPI) undrain(c *gin.Context) {
	switch err := a.Cluster.Undrain(); {
	case errors.Is(err, ErrNotUndone):
		writeError(c.Writer, http.StatusConflict, err.Error())
	case err != nil:
		a.errors.internalError(c, err)
	default:
		noContent(c)
	}
}

// forgetNode is DELETE /cluster/nodes/{node}.
func (a *operatorAPI) forgetNode(c *gin.Context) {
	name := c.Param("node")
	switch err := a.Cluster.Forget(name); {
	case errors.Is(err, ErrUnknownNode):
		advise(c.Writer, nodeNameAdvice)
		writeError(c.Writer, http.StatusNotFound, "Node "+name+" is not known")
	case errors.Is(err, ErrLinkedNode):
		writeError(c.Writer, http.StatusConflict, "Node "+name+" is linked")
	case err != nil:
		a.errors.internalError(c, err)
	default:
		noContent(c)
	}
}

// clusterRoutes adds what this file serves.
func (a *operatorAPI) clusterRoutes(auth gin.IRoutes) {
	if a.Cluster == nil {
		return
	}
	auth.GET("/cluster", a.showCluster)
	auth.GET("/cluster/ports", a.listPorts)
	auth.DELETE("/cluster/nodes/:node", a.forgetNode)
	a.cordonRoutes(auth)
	auth.GET("/drain", a.showRemoval)
	auth.GET("/drain/end", a.awaitEnd)
	auth.POST("/drain", a.drain)
	auth.DELETE("/drain", a.undrain)
}
