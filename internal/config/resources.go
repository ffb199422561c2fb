package config

import (
	"cmp"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
)

const (
	resourcesName = "fishjam_resources"
	// serviceHome is the systemd unit's StateDirectory, and the directory of its user's account.
	serviceHome = "/var/lib/fjord"
)

// TrialMarker is an empty file in a resources folder whose state no real server has used.
const TrialMarker = "trial"

// finishResources gives a server the same folder from any working directory, because a new folder means
// the loss of its rooms, links and certificate. A folder that is in use stays in use.
func finishResources(r *reader) {
	const name = "FJ_RESOURCES_BASE_PATH"
	if r.seen[name].rank > rankImage {
		return
	}

	home := r.stateHome()
	isTrial := r.developing() || r.c.Trial()
	staysLocal := r.set(name) || home == "" || (isTrial && !r.set("FJ_DOMAIN"))
	if staysLocal {
		r.useJellyfishFolder()
		return
	}

	fixed, note := filepath.Join(home, resourcesName), filepath.Join(home, fmt.Sprintf("folder_%d", r.c.Port))
	r.useUsualFolder(cmp.Or(r.notedFolder(note), fixed))
	r.useJellyfishFolder()
	if r.c.ResourcesBasePath != fixed {
		r.c.ResourcesNote = note
	}
}

// notedFolder is the folder that an earlier start has found in its working directory, if this server's state is still there.
func (r *reader) notedFolder(note string) string {
	text, _ := r.sys.ReadFile(note) // most servers have none
	folder := strings.TrimSuffix(string(text), "\n")
	if folder == "" || !r.hasState(folder, r.ownStateFile()) {
		return ""
	}
	return folder
}

// useUsualFolder takes the folder that any working directory leads to, unless this one has a folder in use.
func (r *reader) useUsualFolder(usual string) {
	const name = "FJ_RESOURCES_BASE_PATH"
	local := r.c.ResourcesBasePath

	// A trial leaves a folder wherever it has run, which must not hide this server's state.
	_, err := r.sys.ReadFile(filepath.Join(local, TrialMarker))
	isForeign := err == nil || !r.hasState(local, r.ownStateFile())
	isLeftOver := isForeign && r.hasState(usual, r.ownStateFile())

	switch {
	case local == usual, !r.sys.IsDir(local), isLeftOver:
		r.c.ResourcesBasePath = usual
	case r.sys.IsDir(usual):
		r.note(slog.LevelWarn, name, fmt.Sprintf("Using %s of the working directory, and not %s, which exists too. Set %s to the one with this server's state", local, usual, name))
	}
}

// anyStateFile and ownStateFile are patterns for hasState. The name of a state file ends with its server's port.
const anyStateFile = "*.db"

func (r *reader) ownStateFile() string { return fmt.Sprintf("*_%d.db", r.c.Port) }

// hasState reports whether a resources folder has a state file whose name matches a pattern.
func (r *reader) hasState(folder, pattern string) bool {
	entries, _ := r.sys.ReadDir(filepath.Join(folder, "state")) // a folder that cannot be read is of no use
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		matches, _ := filepath.Match(pattern, e.Name()) // the patterns are valid
		return matches
	})
}

// stateHome is the folder in which this user's Fjord keeps state; "" if there is none.
func (r *reader) stateHome() string {
	units, _ := r.sys.LookupEnv("STATE_DIRECTORY") // set by systemd
	unit, _, _ := strings.Cut(units, ":")
	xdg, _ := r.sys.LookupEnv("XDG_STATE_HOME")
	home, _ := r.sys.LookupEnv("HOME")
	switch {
	case filepath.IsAbs(unit):
		return unit
	case r.sys.IsRoot(), filepath.Clean(home) == serviceHome:
		return serviceHome
	case filepath.IsAbs(xdg):
		return filepath.Join(xdg, "fjord")
	case filepath.IsAbs(home) && r.sys.IsDir(home): // system users often have /nonexistent
		return filepath.Join(home, ".local", "state", "fjord")
	}
	return ""
}
