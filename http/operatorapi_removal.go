package httpapi

import (
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// removalOf reads the fields of POST /drain that concern a removal. If they are invalid, it responds
// and returns false for ok.
func removalOf(c *gin.Context) (remove bool, o overview.RemovalOptions, ok bool) {
	params := paramsOf(c.Request)
	for name, to := range map[string]*bool{"remove": &remove, "copy": &o.Copy, "discard": &o.Discard} {
		if v, _ := params.get(name); v != nil {
			if *to, ok = room.ReadBoolean(v); !ok {
				writeError(c.Writer, http.StatusBadRequest, "Expected "+name+" to be a boolean, got: "+inspect(v))
				return false, o, false
			}
		}
	}
	if v, _ := params.get("copyTo"); v != nil {
		if o.CopyTo, _ = v.(string); o.CopyTo == "" {
			writeError(c.Writer, http.StatusBadRequest, "Expected copyTo to be the name of a node, got: "+inspect(v))
			return false, o, false
		}
		o.Copy = true
	}
	if !remove && (o.Copy || o.Discard) {
		writeError(c.Writer, http.StatusBadRequest, "copy, copyTo and discard need remove")
		return false, o, false
	}
	v, _ := params.get("stay")
	o.Stay, _ = room.ReadBoolean(v)
	return remove, o, true
}

// remove is POST /drain with the field remove.
func (a *operatorAPI) remove(c *gin.Context, wait time.Duration, o overview.RemovalOptions) {
	if err := a.Cluster.Remove(c.Request.Context(), wait, o); err != nil {
		writeError(c.Writer, http.StatusConflict, err.Error())
		return
	}
	c.Status(http.StatusAccepted)
	c.Writer.WriteHeaderNow()
}

// showRemoval is GET /drain.
func (a *operatorAPI) showRemoval(c *gin.Context) {
	removal, err := a.Cluster.Removal(c.Request.Context())
	if err != nil {
		writeError(c.Writer, http.StatusServiceUnavailable, err.Error())
		return
	}
	writeJSON(c.Writer, http.StatusOK, data{removal})
}

// awaitEnd is GET /drain/end. It takes the connection from the listener, which closes before the
// node has handed over its events.
func (a *operatorAPI) awaitEnd(c *gin.Context) {
	inner, wraps := c.Writer.(interface{ Unwrap() http.ResponseWriter })
	if !wraps {
		notFound(c)
		return
	}
	if c.Request.ProtoMajor != 1 {
		writeError(c.Writer, http.StatusBadRequest, "This route needs HTTP/1.1")
		return
	}
	c.Header("Content-Type", "application/x-ndjson")
	c.Header("Transfer-Encoding", "identity") // the body ends with the connection
	c.Writer.WriteHeaderNow()
	control := http.NewResponseController(inner.Unwrap())
	if control.Flush() != nil {
		return
	}
	if conn, _, err := control.Hijack(); err == nil {
		a.Cluster.HoldUntilEnd(conn)
	}
}
