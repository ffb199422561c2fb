package forward

import "github.com/fjord-media/fjord/sfu/internal/random"

// These are functions because a method of Track would be public API.

// Info describes a track as it is now.
func Info(t *Track) TrackInfo { return t.info() }

// SetMetadata replaces a track's metadata, which may mark it as a screen share.
func SetMetadata(t *Track, metadata any) {
	for _, t := range WithBackups(t) {
		t.metadata.Store(&metadata)
		t.classify()
	}
}

// SetMuted mutes or unmutes a track. A muted track stops counting as a speaker at once.
func SetMuted(t *Track, by MutedBy) {
	for _, t := range WithBackups(t) {
		t.mutedBy.Store(&by)
	}
	if by != "" && t.Kind() == Audio {
		t.SetSpeech(false)
	}
	t.loudness.changed()
}

// SetDisabled notes that the publisher has paused or resumed a variant. It reports whether that is a change.
func SetDisabled(t *Track, rid string, disabled bool) bool { return t.toggle(rid, disabled) }

// SetHeight notes the height of a variant in pixels, as the publisher declares it; 0: not known.
func SetHeight(v *Variant, pixels int) { v.height.Store(int32(pixels)) }

// NewLineage marks a track whose packets no longer have the numbers that they had on another node,
// so that its subscribers continue from a keyframe. The track must not be published yet.
func NewLineage(t *Track) {
	for _, t := range WithBackups(t) {
		t.lineage = random.ID()
	}
}

// Close ends a track and all its subscriptions.
func Close(t *Track) { t.close() }

// Closed reports whether the track has ended.
func Closed(t *Track) bool { return t.ended() }
