// Package silentmedia is a media plane that accepts everybody and does nothing. A test embeds its types,
// and overrides the methods that it is about.
package silentmedia

import "github.com/fjord-media/fjord/sfu"

// Room has the methods of a MediaRoom, except AddPeer.
type Room struct{}

// AddEndpoint accepts a component.
func (Room) AddEndpoint(sfu.Endpoint) error { return nil }

// Send accepts a message for everybody, and knows no single peer.
func (Room) Send(m sfu.Message) bool { return m.To == "" }

// SendPacket drops the packet.
func (Room) SendPacket([]string, bool, bool, []byte) error { return nil }

// Speaking finds no peer.
func (Room) Speaking() []*sfu.Track { return nil }

// MutedSource knows no track.
func (Room) MutedSource(string, string) string { return "" }

// SetVideoCodec does nothing.
func (Room) SetVideoCodec(string) {}

// Close does nothing.
func (Room) Close() {}

// Peer is a MediaPeer.
type Peer struct{}

// Attach does nothing.
func (Peer) Attach(func([]byte)) {}

// Receive drops the event.
func (Peer) Receive([]byte) error { return nil }

// SetRules does nothing.
func (Peer) SetRules(sfu.Rules) {}

// Detach does nothing.
func (Peer) Detach() {}

// Close does nothing.
func (Peer) Close() {}
