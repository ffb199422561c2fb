package room

// AgentSink is a PeerSink that can be the websocket of an agent. Its messages are then those of
// proto/agent.proto, not media events.
type AgentSink interface{ IsAgent() bool }

// IsAgent reports whether a sink is the websocket of an agent.
func IsAgent(sink PeerSink) bool { return ClientOf(sink).Agent }
