// Package mutes names the entries of a peer's list of mutes that cover a source, such as its microphone, instead
// of one track. They outlast the tracks, and stored rooms have them.
package mutes

import (
	"slices"
	"strings"
)

// The sources that a host can mute.
const (
	Microphone = "microphone"
	Camera     = "camera"
	Screen     = "screen"
)

// These stand for the source of a track whose client names none.
const (
	Unnamed       = "?"
	UnnamedScreen = "screen?"
)

// AllAudio is the entry that covers all audio of a peer.
const AllAudio = "\x00audio"

// Sources lists what a host can mute.
func Sources() []string { return []string{Microphone, Camera, Screen} }

// Entry covers the tracks of a kind, "audio" or "video", that come from a source.
func Entry(kind, source string) string { return "\x00" + kind + " " + source }

// Entries are those that mute a source on any client. The first is for a client that names its sources.
func Entries(source string) []string {
	switch source {
	case Microphone:
		return []string{Entry("audio", Microphone), Entry("audio", Unnamed)}
	case Camera:
		return []string{Entry("video", Camera), Entry("video", Unnamed)}
	case Screen:
		return []string{Entry("video", Screen), Entry("audio", Screen), Entry("video", UnnamedScreen), Entry("audio", UnnamedScreen)}
	}
	return nil
}

// SourceOf is the source that a host sees in an entry, or "" for a track's id.
func SourceOf(entry string) string {
	kind, source, _ := strings.Cut(entry, " ")
	isAudio := kind == AllAudio

	switch {
	case !isAudio && kind != "\x00video":
		return ""
	case source == Screen || source == UnnamedScreen:
		return Screen
	case isAudio:
		return Microphone
	}
	return Camera
}

// Affected lists the sources of which a list mutes any track, or nil.
func Affected(list []string) []string {
	return sourcesWhere(list, func(entry, source string) bool { return SourceOf(entry) == source })
}

// Named lists the sources that are muted on a client that names its sources, or nil. Unlike Affected, it
// has no microphone that is still heard.
func Named(list []string) []string {
	return sourcesWhere(list, func(entry, source string) bool {
		return entry == Entries(source)[0] || (entry == AllAudio && source == Microphone)
	})
}

func sourcesWhere(list []string, covers func(entry, source string) bool) (found []string) {
	if len(list) == 0 { // as for most peers of a large room
		return nil
	}

	for _, source := range Sources() {
		if slices.ContainsFunc(list, func(entry string) bool { return covers(entry, source) }) {
			found = append(found, source)
		}
	}
	return found
}
