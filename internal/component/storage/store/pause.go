package store

// Pause sets a stream aside that another run continues. It has no outcome and delays no stop. Its
// journal stays, so a restart passes it to Options.Paused.
func (up *Upload) Pause() {
	up.uploads.mu.Lock()
	defer up.uploads.mu.Unlock()
	delete(up.uploads.open, up.journal)
}

// Unpause finishes a paused stream whose files no run has collected.
func (up *Upload) Unpause() {
	up.uploads.mu.Lock()
	up.uploads.open[up.journal] = up
	up.uploads.mu.Unlock()
	up.entry.Continued = false
	up.Finish(nil)
}

// Supersede ends a paused stream without an outcome, because another upload has its files.
func (up *Upload) Supersede() error {
	defer up.release()
	return up.forget(!up.entry.Keep)
}
