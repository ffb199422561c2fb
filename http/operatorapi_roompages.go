package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"strconv"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// RoomPager finds rooms on all nodes, a page at a time.
type RoomPager interface {
	// RoomPage gives limit rooms from offset on, exact matches first and then by id, of those whose id or name contains search,
	// how many there are in all, and the nodes whose rooms are not among them. It obeys project.Only.
	RoomPage(ctx context.Context, search string, offset, limit int) (total int, rooms []NodeRoom, missing []nodes.Missing)
}

// NodeRoom is a room and where it is.
type NodeRoom struct {
	Node    string // "" when it is not distributed
	Address string // where its peers connect; "" when the node does not tell
	Room    room.Room
	Here    bool // it is on this node
	Routed  bool // this node takes its requests below /room
}

// Bounds of a page. Each node sends offset+limit ids.
const (
	usualPage = 50
	maxPage   = 500
	maxOffset = 1_000_000
)

type (
	roomPageJSON struct {
		Total        int             `json:"total"`
		Rooms        []nodeRoomJSON  `json:"rooms"`
		MissingNodes []nodes.Missing `json:"missingNodes"`
	}
	nodeRoomJSON struct {
		Node     string   `json:"node"`
		Address  string   `json:"address"`
		Room     roomJSON `json:"room"`
		RoomName string   `json:"roomName,omitempty"`
		Here     bool     `json:"here"`
		Routed   bool     `json:"routed"`
		entryJSON
	}
)

// showRoomPage is GET /cluster/rooms.
func (a *operatorAPI) showRoomPage(c *gin.Context) {
	offset, limit, err := pageOf(c)
	if err != nil {
		writeError(c.Writer, http.StatusBadRequest, err.Error())
		return
	}
	total, rooms, missing := a.RoomPages.RoomPage(c.Request.Context(), c.Query("search"), offset, limit)
	page := roomPageJSON{Total: total, Rooms: make([]nodeRoomJSON, 0, len(rooms)), MissingNodes: missing}
	for _, r := range rooms {
		page.Rooms = append(page.Rooms, nodeRoomJSON{
			Node: r.Node, Address: r.Address, Room: toJSON(r.Room, a.Webhooks).shownTo(c.Request),
			RoomName: roomattr.Name(string(r.Room.ID), r.Room.Attributes), Here: r.Here, Routed: r.Routed, entryJSON: entryOf(r.Room),
		})
	}
	writeJSON(c.Writer, http.StatusOK, data{page})
}

// pageOf reads ?offset and ?limit.
func pageOf(c *gin.Context) (offset, limit int, err error) {
	if offset, err = wholeNumber(c, "offset", 0, 0, maxOffset); err != nil {
		return 0, 0, err
	}
	limit, err = wholeNumber(c, "limit", usualPage, 1, maxPage)
	return offset, limit, err
}

// wholeNumber reads a parameter of the query.
func wholeNumber(c *gin.Context, name string, usual, least, most int) (int, error) {
	text, given := c.GetQuery(name)
	if !given {
		return usual, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < least || n > most {
		return 0, fmt.Errorf("Expected %s to be a whole number from %d to %d, got: %s", name, least, most, inspect(text))
	}
	return n, nil
}

// roomPageRoutes adds what this file serves.
func (a *operatorAPI) roomPageRoutes(auth gin.IRoutes) {
	if a.RoomPages != nil {
		auth.GET("/cluster/rooms", a.showRoomPage)
	}
}
