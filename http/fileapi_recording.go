package httpapi

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/services/archive"
)

// recordings is the folder of recordings below the resources.
func (a *fileAPI) recordings() string { return filepath.Join(a.Resources, "recordings") }

// isPlainFilename says whether a name from a client is that of a file in a folder: no path.
func isPlainFilename(name string) bool {
	return filepath.IsLocal(name) && name != "." && filepath.Base(name) == name
}

// listRecordings is GET /recording. A folder that is not there yet is empty.
func (a *fileAPI) listRecordings(c *gin.Context) {
	node, ok := namedNode(c)
	if !ok {
		return
	}
	if node != "" {
		ids, err := a.Archive.StreamsOn(c.Request.Context(), node)
		if err != nil {
			a.archiveFailed(c, err, recordingNotFound)
			return
		}
		writeJSON(c.Writer, http.StatusOK, data{ids})
		return
	}
	ids, missing, err := a.Archive.StoredStreams(c.Request.Context())
	if err != nil {
		writeError(c.Writer, http.StatusNotFound, "Unable to obtain recordings")
		return
	}
	if len(missing) > 0 { // the response has no field that could say that it is incomplete
		text := fmt.Sprintf("The streams of %s are not known: %v. Retry the request, list one node's with ?node=self, or list those of the others with GET /stored-stream", missing[0].Node, missing[0].Err)
		writeError(c.Writer, http.StatusServiceUnavailable, text)
		return
	}
	writeJSON(c.Writer, http.StatusOK, data{ids})
}

// deleteRecording is DELETE /recording/:recording_id.
func (a *fileAPI) deleteRecording(c *gin.Context) {
	id := c.Param("recording_id")
	if !isPlainFilename(id) {
		writeError(c.Writer, http.StatusBadRequest, "Invalid recording id, got: "+id)
		return
	}
	force, ok := forced(c)
	if !ok {
		return
	}
	node, ok := namedNode(c)
	if !ok {
		return
	}
	var err error
	if node == "" {
		err = a.Archive.DeleteStream(c.Request.Context(), id, force)
	} else {
		err = a.Archive.DeleteStreamOn(c.Request.Context(), node, id, force)
	}
	if err != nil {
		a.archiveFailed(c, err, recordingNotFound)
		return
	}
	noContent(c)
}

// namedNode reads the parameter node, as forced does. It refuses an empty one, because a script
// whose variable is unset would otherwise delete on all nodes.
func namedNode(c *gin.Context) (node string, ok bool) {
	v, given := paramsOf(c.Request).get("node")
	if !given || v == nil {
		return "", true
	}
	node, _ = v.(string)
	ok = node == archive.ThisNode || strings.Contains(node, "@")
	if !ok {
		writeError(c.Writer, http.StatusBadRequest, "Expected node to be self or a node's name, got: "+inspect(v))
	}
	return node, ok
}

// forced reads the parameter force.
func forced(c *gin.Context) (force, ok bool) { return flagParameter(c, "force") }

// flagParameter reads an optional boolean. If that is invalid, it responds and returns false for ok.
func flagParameter(c *gin.Context, name string) (set, ok bool) {
	v, given := paramsOf(c.Request).get(name)
	if !given || v == nil {
		return false, true
	}
	set, err := strconv.ParseBool(fmt.Sprint(v))
	if err != nil {
		writeError(c.Writer, http.StatusBadRequest, "Expected "+name+" to be true or false, got: "+inspect(v))
	}
	return set, err == nil
}

// archiveFailed responds with an error of the archive.
func (a *fileAPI) archiveFailed(c *gin.Context, err error, notFound gin.HandlerFunc) {
	incomplete, isIncomplete := errors.AsType[*archive.NodeError](err)
	several, isSeveral := errors.AsType[*archive.SeveralRoomsError](err)
	switch {
	case isSeveral:
		refuseSeveralRooms(c, several)
	case isIncomplete && c.Request.Method == http.MethodDelete:
		refuseIncompleteDeletion(c, incomplete)
	case errors.Is(err, fs.ErrNotExist):
		notFound(c)
	case errors.Is(err, archive.ErrRunning):
		writeError(c.Writer, http.StatusConflict, fmt.Sprintf("Not deleted: %v. Delete its component first", err))
	case errors.Is(err, archive.ErrUploading):
		writeError(c.Writer, http.StatusConflict, fmt.Sprintf("Not deleted: %v. Wait for the upload, or add ?force=true to discard it", err))
	case errors.Is(err, archive.ErrNodeFailed), errors.Is(err, archive.ErrBusy):
		c.Header("Retry-After", "1")
		writeError(c.Writer, http.StatusServiceUnavailable, "Try again: "+err.Error())
	case errors.Is(err, archive.ErrUnsupported):
		writeError(c.Writer, http.StatusNotImplemented, "Send the request to that node: "+err.Error())
	default:
		a.errors.internalError(c, err)
	}
}

// refuseIncompleteDeletion says what has happened, because the nodes that respond may have deleted their files.
func refuseIncompleteDeletion(c *gin.Context, e *archive.NodeError) {
	text := "Try again: " + e.Error()
	if len(e.DeletedOn) > 0 {
		text = fmt.Sprintf("Deleted on %s, but %v. Those may still have a part or a copy, so repeat the request", strings.Join(e.DeletedOn, ", "), e)
	}

	c.Header("Retry-After", "1")
	writeJSON(c.Writer, http.StatusServiceUnavailable, map[string]any{
		"errors": text, "deletedOn": append([]string{}, e.DeletedOn...), "missingNodes": describeMissing(e.Missing),
	})
}

func recordingNotFound(c *gin.Context) {
	advise(c.Writer, recordingAdvice)
	writeError(c.Writer, http.StatusNotFound, "Recording not found")
}

func storedStream(id string) resource {
	return resource{folder: []string{"recording", id}, stream: true}
}

// signRecording is POST /recording/:recording_id/url.
func (a *fileAPI) signRecording(c *gin.Context) {
	id := c.Param("recording_id")
	until, ok := urlExpiry(c)
	if !ok {
		return
	}
	all, ok := flagParameter(c, "all")
	if !ok {
		return
	}

	var (
		address string
		life    int64
		err     error
	)
	if all {
		address, err = a.Archive.StreamAddress(c.Request.Context(), id)
	} else {
		address, life, err = a.Archive.LatestStream(c.Request.Context(), id)
	}
	if err != nil {
		a.archiveFailed(c, err, recordingNotFound)
		return
	}

	a.urls.writeSignedURL(c, address, storedStream(id).within(life), indexPlaylist, until)
}

// recordingFile is GET /recording/:recording_id/:filename, and its signed form.
func (a *fileAPI) recordingFile(c *gin.Context) {
	id, name := c.Param("recording_id"), c.Param("filename")
	v, ok := a.urls.admit(c, storedStream(id))
	if !ok {
		return
	}
	switch {
	case !isPlainFilename(id):
		writeError(c.Writer, http.StatusBadRequest, "Invalid recording, got: "+id)
	case !isPlainFilename(name):
		writeError(c.Writer, http.StatusBadRequest, "Invalid filename, got: "+name)
	case !isStreamFile(name):
		fileNotFound(c)
	case v.Scope != 0:
		a.storedLifeFile(c, id, v.Scope, name)
	case a.appends(id):
		a.earlierFile(c, id, name)
	default:
		a.storedStreamFile(c, id, name)
	}
}

// storedStreamFile serves a recording from this node's disk, or else from another node.
func (a *fileAPI) storedStreamFile(c *gin.Context, id, name string) {
	folder := filepath.Join(a.recordings(), id)
	if _, err := os.Lstat(filepath.Join(folder, name)); err == nil || a.Streams == nil {
		serveFile(c, folder, name)
		return
	}
	a.storedLifeFile(c, id, 0, name)
}

// storedLifeFile serves what any node has stored of a room's life, or of the one stream that a signature names in its place.
func (a *fileAPI) storedLifeFile(c *gin.Context, id string, life int64, name string) {
	if a.Streams == nil {
		fileNotFound(c)
		return
	}

	switch file, status := a.Streams.OpenStored(c.Request.Context(), id, life, name); {
	case file != nil:
		defer file.Close()
		serveContent(c, name, file.ModTime(), file)
	case status == http.StatusNotFound:
		fileNotFound(c)
	default:
		a.archiveFailed(c, archive.ErrNodeFailed, fileNotFound)
	}
}

// earlierFile serves a recording without the stream that is being added to it.
func (a *fileAPI) earlierFile(c *gin.Context, id, name string) {
	var file StreamFile
	if a.PastStreams != nil {
		file = a.PastStreams.OpenEarlier(id, name)
	}
	if file == nil {
		fileNotFound(c)
		return
	}
	defer file.Close()
	serveContent(c, name, file.ModTime(), file)
}

func fileNotFound(c *gin.Context) {
	if strings.HasPrefix(c.FullPath(), localRecordingPath) {
		advise(c.Writer, "use a file's 'path' from GET /local-recording")
	} else {
		advise(c.Writer, streamAdvice)
	}
	writeError(c.Writer, http.StatusNotFound, "File not found")
}

// serveFile answers with a file below folder, links that lead out excluded.
func serveFile(c *gin.Context, folder, name string) {
	root, err := os.OpenRoot(folder)
	if err != nil {
		fileNotFound(c)
		return
	}
	defer root.Close()
	file, err := root.Open(name)
	if err != nil {
		fileNotFound(c)
		return
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		fileNotFound(c)
		return
	}
	serveContent(c, name, info.ModTime(), file)
}
