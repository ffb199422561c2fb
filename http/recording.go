package httpapi

import (
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"

	"github.com/gin-gonic/gin"
)

// recordings is the folder of recordings below the resources.
func (a *api) recordings() string { return filepath.Join(a.Resources, "recordings") }

// isPlainFilename says whether a name from a client is that of a file in a folder: no path.
func isPlainFilename(name string) bool {
	return filepath.IsLocal(name) && name != "." && filepath.Base(name) == name
}

// listRecordings is GET /recording. A folder that is not there yet is empty.
func (a *api) listRecordings(c *gin.Context) {
	entries, err := os.ReadDir(a.recordings())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		writeError(c.Writer, http.StatusNotFound, "Unable to obtain recordings")
		return
	}
	ids := []string{}
	for _, e := range entries {
		if e.IsDir() && !a.streams(e.Name()) {
			ids = append(ids, e.Name())
		}
	}
	writeJSON(c.Writer, http.StatusOK, data{ids})
}

// deleteRecording is DELETE /recording/:recording_id.
func (a *api) deleteRecording(c *gin.Context) {
	id := c.Param("recording_id")
	if !isPlainFilename(id) {
		writeError(c.Writer, http.StatusBadRequest, "Invalid recording id, got: "+id)
		return
	}
	folder := filepath.Join(a.recordings(), id)
	if info, err := os.Lstat(folder); err != nil || !info.IsDir() || a.streams(id) {
		writeError(c.Writer, http.StatusNotFound, "Recording not found")
		return
	}
	if err := os.RemoveAll(folder); err != nil {
		a.internalError(c, err)
		return
	}
	noContent(c)
}

// recordingFile is GET /recording/:recording_id/:filename, for anybody.
func (a *api) recordingFile(c *gin.Context) {
	id, name := c.Param("recording_id"), c.Param("filename")
	switch {
	case !isPlainFilename(id):
		writeError(c.Writer, http.StatusBadRequest, "Invalid recording, got: "+id)
	case !isPlainFilename(name):
		writeError(c.Writer, http.StatusBadRequest, "Invalid filename, got: "+name)
	case !isStreamFile(name):
		fileNotFound(c)
	case a.streams(id):
		fileNotFound(c) // for now it is below /hls
	default:
		serveFile(c, filepath.Join(a.recordings(), id), name)
	}
}

func fileNotFound(c *gin.Context) { writeError(c.Writer, http.StatusNotFound, "File not found") }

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
