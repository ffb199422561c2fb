package httpapi

import (
	"cmp"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/services/projects"
	"github.com/fjord-media/fjord/internal/services/usage"
)

type (
	usageJSON struct {
		minutesJSON                 // of all its days
		Days         []usageDayJSON `json:"days"`
		MissingNodes []string       `json:"missingNodes"`
	}
	usageDayJSON struct {
		Date    string      `json:"date"`
		Project *project.ID `json:"project"`
		minutesJSON
	}
	minutesJSON struct {
		ParticipantMinutes float64 `json:"participantMinutes"`
		RecordedMinutes    float64 `json:"recordedMinutes"`
	}
)

func minutesOf(t usage.Total) minutesJSON {
	rounded := func(d time.Duration) float64 { return math.Round(d.Minutes()*100) / 100 }
	return minutesJSON{rounded(t.Connected), rounded(t.Recorded)}
}

// usageRoutes has the CSV outside of auth, which refuses clients that do not accept JSON.
func (a *projectAPI) usageRoutes(auth, anyType gin.IRoutes) {
	if a.meter == nil {
		return
	}

	auth.GET("/usage", func(c *gin.Context) {
		if j, _, ok := a.usageOf(c); ok {
			writeJSON(c.Writer, http.StatusOK, data{j})
		}
	})
	anyType.GET("/usage.csv", a.usageCSV)
}

// errPartial refuses a file, which unlike JSON cannot say what it lacks.
var errPartial = errors.New("the usage may be too low")

func (a *projectAPI) usageCSV(c *gin.Context) {
	acceptsGap, ok := flagParameter(c, "partial")
	if !ok {
		return
	}

	j, unknown, ok := a.usageOf(c)
	switch {
	case !ok:
	case len(unknown) > 0 && !acceptsGap:
		a.failed(c, fmt.Errorf("%w: %s does not respond, and may have counted minutes on these days that no running node has. "+
			"Start it, or accept the gap with partial=true (fjord usage --partial). %s", errPartial, strings.Join(unknown, ", "), projects.ForgetAdvice(unknown)))
	default:
		writeUsageCSV(c, j)
	}
}

// usageOf responds if the request is wrong. unknown is that of usage.Report.
func (a *projectAPI) usageOf(c *gin.Context) (j usageJSON, unknown []string, ok bool) {
	ctx, cancel := context.WithTimeout(c.Request.Context(), projectLimit)
	defer cancel()

	from, wrongFrom := dateParameter(c, "from", "-01")
	to, wrongTo := dateParameter(c, "to", "-31")
	narrowed, wrongProject := a.narrowed(ctx, c)
	err := cmp.Or(wrongFrom, wrongTo, wrongProject)
	if err == nil && to != "" && to < from {
		err = room.Invalid("to", "no earlier than from", c.Query("to"))
	}
	if err != nil {
		a.failed(c, err)
		return j, nil, false
	}

	report := a.meter.Report(narrowed, from, cmp.Or(to, "9999"))
	var total usage.Total
	j.Days = showAll(report.Days, func(d usage.Day) usageDayJSON {
		total.Connected, total.Recorded = total.Connected+d.Connected, total.Recorded+d.Recorded
		return usageDayJSON{d.Date, nullIfZero(d.Project), minutesOf(d.Total)}
	})
	j.minutesJSON, j.MissingNodes = minutesOf(total), append([]string{}, report.Missing...)
	return j, report.Unknown, true
}

// dateParameter takes a day, or a month, to which it adds day.
func dateParameter(c *gin.Context, name, day string) (string, error) {
	text, isGiven := c.GetQuery(name)
	if _, err := time.Parse("2006-01", text); err == nil {
		return text + day, nil
	}
	if _, err := time.Parse(time.DateOnly, text); err != nil && isGiven {
		return "", room.Invalid(name, "a day such as 2027-01-31, or a month such as 2027-01", text)
	}
	return text, nil
}

// narrowed applies the parameter project. The operator names a deleted project by its id.
func (a *projectAPI) narrowed(ctx context.Context, c *gin.Context) (context.Context, error) {
	text, isGiven := c.GetQuery("project")
	text = project.Typed(text)
	caller, _ := callerOf(c.Request)
	switch {
	case !isGiven:
		return ctx, nil
	case !caller.SeesAll && !slices.Contains([]string{string(caller.Project), caller.Project.Name()}, text):
		return ctx, projects.ErrNotFound
	case !caller.SeesAll:
		return ctx, nil
	case a.registry.Deleted(project.ID(text)):
		return project.Only(ctx, project.ID(text)), nil
	}

	p, err := a.registry.Find(ctx, text)
	if errors.Is(err, projects.ErrNotFound) {
		err = fmt.Errorf("%w; name a deleted one by its id", err)
	}
	return project.Only(ctx, p.ID), err
}

// writeUsageCSV has no text of users, so no cell can be a formula.
func writeUsageCSV(c *gin.Context, j usageJSON) {
	if len(j.MissingNodes) > 0 {
		advise(c.Writer, "the latest usage of "+strings.Join(j.MissingNodes, ", ")+" may be missing")
	}
	c.Header("Content-Type", "text/csv; charset=utf-8")

	number := func(n float64) string { return strconv.FormatFloat(n, 'f', 2, 64) }
	rows := [][]string{{"date", "project", "participant_minutes", "recorded_minutes"}}
	for _, d := range j.Days {
		rows = append(rows, []string{d.Date, string(*cmp.Or(d.Project, new(project.ID))), number(d.ParticipantMinutes), number(d.RecordedMinutes)})
	}
	_ = csv.NewWriter(c.Writer).WriteAll(rows) // the client has gone
}
