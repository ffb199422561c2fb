package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/events/callreport"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// CallReports are the call reports of all nodes.
type CallReports interface {
	Report(ctx context.Context, id room.ID) callreport.Report
	Rooms(ctx context.Context, search string, offset, limit int) callreport.RoomList
	Qualities(ctx context.Context, ids []room.ID) callreport.QualityList
}

// showCallReport is GET /room/:room_id/report. A room id without calls is not a 404, because the
// response also says whether nodes are missing or reports were evicted.
func (a *operatorAPI) showCallReport(c *gin.Context) {
	writeJSON(c.Writer, http.StatusOK, data{a.CallReports.Report(c.Request.Context(), room.Resolve(c.Param("room_id")))})
}

// listCallReports is GET /report.
func (a *operatorAPI) listCallReports(c *gin.Context) {
	offset, limit, err := pageOf(c)
	if err != nil {
		writeError(c.Writer, http.StatusBadRequest, err.Error())
		return
	}
	writeJSON(c.Writer, http.StatusOK, data{a.CallReports.Rooms(c.Request.Context(), c.Query("search"), offset, limit)})
}

// listQualities is GET /report/live.
func (a *operatorAPI) listQualities(c *gin.Context) {
	var ids []room.ID
	owner, _ := project.OnlyIn(c.Request.Context())
	for _, list := range c.QueryArray("roomIds") {
		for name := range strings.SplitSeq(list, ",") {
			name = strings.TrimSpace(name)
			if name == "" || len(ids) == callreport.MaxQualities {
				writeError(c.Writer, http.StatusBadRequest, fmt.Sprintf("Expected roomIds to be 1 to %d ids, separated by commas", callreport.MaxQualities))
				return
			}
			ids = append(ids, room.Resolve(owner.Room(name)))
		}
	}
	writeJSON(c.Writer, http.StatusOK, data{a.CallReports.Qualities(c.Request.Context(), ids)})
}

func (a *operatorAPI) callReportRoutes(auth gin.IRoutes) {
	if a.CallReports != nil {
		auth.GET("/room/:room_id/report", a.showCallReport)
		auth.GET("/report", a.listCallReports)
		auth.GET("/report/live", a.listQualities)
	}
}
