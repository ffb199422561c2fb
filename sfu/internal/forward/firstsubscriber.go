package forward

// AwaitSubscriber has a function called when a track or its backup has a subscriber or has ended, which
// may be at once. It replaces that of an earlier call, may run twice, and must neither block nor call the track.
func AwaitSubscriber(t *Track, fn func()) {
	if t.backup != nil {
		AwaitSubscriber(t.backup, fn)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.awaited = fn; t.closed || t.Subscribers() > 0 {
		t.endWait()
	}
}

// endWait is called with t.mu held.
func (t *Track) endWait() {
	if fn := t.awaited; fn != nil {
		t.awaited = nil
		fn()
	}
}
