package room

import (
	"net/netip"
	"time"

	"github.com/fjord-media/fjord/internal/component/endpoint"
)

// Client describes the client behind a PeerSink. It has only facts that do not change while the
// sink is joined. What a sink can do, such as Prober or Migrating, stays an interface.
type Client struct {
	// Dialect names the client's signaling protocol. Empty means Fishjam's.
	Dialect string
	// ID is chosen by the client and outlasts its websockets. It is empty if the client has none.
	// A websocket with the same ID replaces the previous one without waiting for a Prober.
	ID string
	// Agent is set if the client's messages are those of proto/agent.proto, not media events.
	Agent bool
	// OneOffer is set for a WHIP or WHEP client, which cannot renegotiate. It cannot be sent to
	// another node, so such a client's media node is the node that received its request.
	OneOffer OneOffer
	// Local is set for media code of this server, such as a phone call. It is not sent to other nodes.
	Local endpoint.Local
	// ResumeGrace is how long the client can resume after its last packet, and after the end of its
	// websocket. It only extends the default limits, such as ResumeWait and ResumeSilence.
	ResumeGrace time.Duration
	// Addr is where the client's signaling comes from; zero: unknown. The client can forge it, so it only
	// chooses the media addresses that the client gets.
	Addr netip.Addr
	// Entered is when its peer first connected, on any node. A media node sets it, because its part of
	// the room does not know. It is not sent to other nodes.
	Entered time.Time
	// Details go into the report of its connection.
	Details ClientDetails
	// SignedBy names the key of its token, if that can be revoked while the server runs.
	SignedBy string
}

// NeededDialect is the one that a node must advertise in order to take the client. It is empty for
// the clients that every node takes.
func (c Client) NeededDialect() string {
	if c.Agent || c.OneOffer != nil {
		return ""
	}
	return c.Dialect
}

// ClientSink is a PeerSink that describes its client. A sink that wraps another should implement it
// by returning ClientOf the inner sink, so that it also passes on fields that are added later.
type ClientSink interface {
	// Client returns the same value on every call, and does not block.
	Client() Client
}

// ClientOf describes the client of a sink. It is zero unless the sink is a ClientSink.
func ClientOf(sink PeerSink) Client {
	if s, ok := sink.(ClientSink); ok {
		return s.Client()
	}
	return Client{}
}

// Signaling is SignalingHTTP for a client with OneOffer, and SignalingWebSocket for any other.
func (c Client) Signaling() Signaling {
	if c.OneOffer != nil {
		return SignalingHTTP
	}
	return SignalingWebSocket
}
