package config

import (
	"fmt"
	"log/slog"
)

// Defaults of Jellyfish 0.5.
const (
	jellyfishCookie    Secret = "jellyfish_cookie"
	jellyfishResources string = "jellyfish_resources"
)

// usesJellyfishNames reports whether a JF_ variable is in effect.
func (r *reader) usesJellyfishNames() bool {
	for _, v := range r.seen {
		if v.rank == rankJF {
			return true
		}
	}
	return false
}

// finishJellyfish lets nodes of Jellyfish connect that have its default cookie.
func finishJellyfish(r *reader) {
	if r.usesJellyfishNames() && !r.c.Dist.CookieSet {
		r.c.Dist.FallbackCookie = jellyfishCookie
	}
}

// useJellyfishFolder takes the folder of the Jellyfish that this server replaces, unless it has state in its own.
// Once it has state there, it keeps that folder when the last JF_ variable is renamed.
func (r *reader) useJellyfishFolder() {
	const name = "FJ_RESOURCES_BASE_PATH"
	own, theirs := r.c.ResourcesBasePath, r.expandPath(jellyfishResources)
	isWanted := r.usesJellyfishNames() || r.hasState(theirs, anyStateFile)
	if !isWanted || theirs == own || !r.sys.IsDir(theirs) {
		return
	}

	// The fixed folder may have the state of the user's other servers.
	pattern := r.ownStateFile()
	if own == r.expandPath(resourcesName) {
		pattern = anyStateFile
	}
	if r.hasState(own, pattern) {
		r.note(slog.LevelWarn, name, fmt.Sprintf("Using %s, which has a state file, and not Jellyfish's %s. Move the files that you need from there", own, theirs))
		return
	}

	r.c.ResourcesBasePath = theirs
	delete(r.seen, name) // the image's default has yielded
}
