// Package hls streams a room to players (RFC 8216, and its second edition for low latency).
//
// A component passes the room's video (package roomvideo) and mixed audio (package roommix) to an
// mp4.Segmenter. Its chunks go to the stream that viewers read (stream.go, viewer.go), and from
// there to the disk (disk.go, archive.go, output.go). Streams keeps serving a stream for a while
// after its end.
//
// Rooms reuse ids, so a viewer may be restricted to one life of a room (lives.go), also within a stored
// stream (stored.go). Each stored stream has an id (ids.go), by which it is listed (catalog.go), opened and
// deleted (deletion.go).
package hls
