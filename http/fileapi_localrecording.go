package httpapi

import (
	"errors"
	"mime"
	"net/http"
	"path/filepath"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/services/archive"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

const localRecordingPath = "/local-recording/:room_id/:part"

// Local recordings are the files that recording components leave on the nodes' disks. Unlike
// streams they are never public.

type (
	localRecordingsJSON struct {
		Total        int                  `json:"total"`
		Recordings   []localRecordingJSON `json:"recordings"`
		MissingNodes []nodes.Missing      `json:"missingNodes"`
	}
	localRecordingJSON struct {
		Node      string          `json:"node"`
		RoomID    string          `json:"roomId"`
		Part      string          `json:"part"`
		Path      string          `json:"path"`
		StartedAt time.Time       `json:"startedAt"`
		State     archive.State   `json:"state"`
		Size      int64           `json:"size"`
		Files     []localFileJSON `json:"files"`
		Problem   string          `json:"problem,omitempty"`
		// Only a recording that was continued has these.
		ComponentID string          `json:"componentId,omitempty"`
		Parts       []localPartJSON `json:"parts,omitempty"`
	}
	localPartJSON struct {
		Node      string          `json:"node"`
		Part      string          `json:"part"`
		StartedAt time.Time       `json:"startedAt"`
		State     archive.State   `json:"state"`
		Location  string          `json:"location,omitempty"`
		Files     []localFileJSON `json:"files"`
	}
	localFileJSON struct {
		Name string `json:"name"`
		Path string `json:"path"`
		Size int64  `json:"size"`
	}
)

func localRecording(room, part, file string) resource {
	return resource{folder: []string{"local-recording", room, part}, file: file}
}

// listLocalRecordings is GET /local-recording.
func (a *fileAPI) listLocalRecordings(c *gin.Context) {
	offset, limit, err := pageOf(c)
	if err != nil {
		writeError(c.Writer, http.StatusBadRequest, err.Error())
		return
	}

	id, ok := roomFilter(c, "roomId", "room")
	if !ok {
		return
	}

	page := a.Archive.List(c.Request.Context(), id, c.Query("search"), offset, limit)
	list := localRecordingsJSON{page.Total, []localRecordingJSON{}, describeMissing(page.Missing)}
	for _, r := range page.Recordings {
		list.Recordings = append(list.Recordings, describeRecording(r))
	}
	writeJSON(c.Writer, http.StatusOK, data{list})
}

func describeMissing(failures []archive.Failure) []nodes.Missing {
	list := []nodes.Missing{}
	for _, f := range failures {
		m := nodes.Missing{Node: f.Node, Code: nodes.CodeUnreachable, Reason: f.Err.Error()}
		if errors.Is(f.Err, archive.ErrUnsupported) {
			m.Code = nodes.CodeUnsupported
		}
		list = append(list, m)
	}
	return list
}

func describeRecording(r archive.Recording) localRecordingJSON {
	j := localRecordingJSON{
		Node: r.Node, RoomID: r.Room, Part: r.Part, Path: localRecording(r.Room, r.Part, "").path(), StartedAt: r.Started.UTC(), State: r.State,
		Files: []localFileJSON{}, ComponentID: component.IDOf(r.Component), Problem: r.Problem,
	}
	add := func(part string, files []archive.File) []localFileJSON {
		for _, f := range files {
			j.Size += f.Size
			j.Files = append(j.Files, localFileJSON{Name: f.Name, Path: localRecording(r.Room, part, "").path(f.Name), Size: f.Size})
		}
		return j.Files[len(j.Files)-len(files):]
	}
	add(r.Part, r.Files)
	for _, p := range r.Parts {
		j.Problem = component.JoinProblems(j.Problem, p.Problem)
		j.Parts = append(j.Parts, localPartJSON{Node: p.Node, Part: p.Name, StartedAt: p.Started.UTC(), State: p.State, Location: p.Location, Files: add(p.Name, p.Files)})
	}
	return j
}

// getLocalRecording is GET /local-recording/:room_id/:part.
func (a *fileAPI) getLocalRecording(c *gin.Context) {
	r, err := a.Archive.Get(c.Request.Context(), c.Param("room_id"), c.Param("part"))
	if err != nil {
		a.archiveFailed(c, err, recordingNotFound)
		return
	}
	writeJSON(c.Writer, http.StatusOK, data{describeRecording(r)})
}

// deleteLocalRecording is DELETE /local-recording/:room_id/:part.
func (a *fileAPI) deleteLocalRecording(c *gin.Context) {
	force, ok := forced(c)
	if !ok {
		return
	}
	if err := a.Archive.Delete(c.Request.Context(), c.Param("room_id"), c.Param("part"), force); err != nil {
		a.archiveFailed(c, err, recordingNotFound)
		return
	}
	noContent(c)
}

// localRecordingFile is GET /local-recording/:room_id/:part/:filename, and its signed form.
func (a *fileAPI) localRecordingFile(c *gin.Context) {
	room, part, name := c.Param("room_id"), c.Param("part"), c.Param("filename")
	if _, ok := a.urls.admit(c, localRecording(room, part, name)); !ok {
		return
	}
	file, err := a.Archive.Open(c.Request.Context(), room, part, name)
	if err != nil {
		a.archiveFailed(c, err, fileNotFound)
		return
	}
	serveDownload(c, name, file)
}

// serveDownload closes the file.
func serveDownload(c *gin.Context, name string, file archive.Download) {
	defer file.Close()
	c.Header("Content-Type", localFileType(name))
	c.Header("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name}))
	c.Header("X-Content-Type-Options", "nosniff")
	// Each of many small ranges would cost a whole chunk from another node. A server may
	// ignore the header (RFC 9110 §14.2).
	if strings.Contains(c.GetHeader("Range"), ",") {
		c.Request.Header.Del("Range")
	}
	// Last-Modified has whole seconds, so it would declare a file that still grows unchanged.
	if time.Since(file.Modified) < time.Second {
		file.Modified = time.Time{}
	}
	http.ServeContent(c.Writer, c.Request, name, file.Modified, file)
}

// localFileType does not use package mime, whose types depend on the host.
func localFileType(name string) string {
	switch filepath.Ext(name) {
	case ".mp4":
		return "video/mp4"
	case ".webm":
		return "video/webm"
	case ".ogg":
		return "audio/ogg"
	case ".json":
		return jsonType
	}
	return "application/octet-stream"
}

// signLocalRecording is POST /local-recording/:room_id/:part/:filename/url.
func (a *fileAPI) signLocalRecording(c *gin.Context) {
	room, part, name := c.Param("room_id"), c.Param("part"), c.Param("filename")
	until, ok := urlExpiry(c)
	if !ok {
		return
	}
	file, err := a.Archive.Open(c.Request.Context(), room, part, name)
	if err != nil {
		a.archiveFailed(c, err, fileNotFound)
		return
	}
	defer file.Close()
	a.urls.writeSignedURL(c, a.addresses.Host, localRecording(room, part, name), name, until)
}

// localRecordingRoutes adds what this file serves. Files are not in the group auth, which
// refuses clients that do not accept JSON: their handler checks the token.
func (a *fileAPI) localRecordingRoutes(r, auth gin.IRoutes) {
	const path = localRecordingPath
	auth.GET("/local-recording", a.listLocalRecordings)
	auth.GET(path, a.getLocalRecording)
	auth.DELETE(path, a.deleteLocalRecording)
	r.GET(path+"/:filename", a.localRecordingFile)
	if a.Tokens != nil {
		auth.POST(path+"/:filename/url", a.signLocalRecording)
		r.GET(path+signedFile, a.localRecordingFile)
	}
}
