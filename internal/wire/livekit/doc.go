// Package livekit is what the LiveKit dialect of the SFU shares with its HTTP handlers: the frames
// between them, and how Fjord's rooms, peers and tracks appear in LiveKit's terms.
//
// It has no state. What LiveKit's protocol knows beyond Fjord's model is kept in the metadata of peers
// and tracks and in the attributes of rooms, so it is replicated, moved and stored with them.
package livekit

import "github.com/fjord-media/fjord/internal/wire/livekit/lkpb"

// Dialect is the name of the signaling protocol, for room.Client.
const Dialect = "livekit"

// ServerVersion tells SDKs which features to enable, and some fail on anything but a semantic version.
// From 1.13.7 on, livekit-client would publish VP9 and AV1 as simulcast instead of SVC.
const ServerVersion = "1.13.5"

// ServerInfo describes this server to clients and agent workers.
func ServerInfo() *lkpb.ServerInfo {
	return &lkpb.ServerInfo{Version: ServerVersion, Protocol: 16, AgentProtocol: 1, DebugInfo: "Fjord"}
}
