// Package livekit is the dialect of LiveKit's SDKs. Package internal/wire/livekit has the frames that it
// exchanges with the websocket's handler.
//
// The protocol sends whole participants, so a client that resumes gets the current state, and there is
// no log of events. Types with exported fields cross between nodes as JSON in a move: fields may be
// added, but not renamed.
package livekit
