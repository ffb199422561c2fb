package connection

// earlyHandshake is a request of StartHandshake, until the first offer.
type earlyHandshake struct{ hasGCM bool }

// StartHandshake makes this node the DTLS client, unless that would cost the client AES-GCM. For a call
// that is interrupted, the handshake then begins a round trip earlier than the browser could begin it.
// hasGCM says that the client has used AES-GCM before.
func (c *Connection) StartHandshake(hasGCM bool) { c.early = &earlyHandshake{hasGCM: hasGCM} }

// chooseRole applies StartHandshake. As the DTLS server, libwebrtc takes AES-CM if that is offered, and
// some of its builds have nothing else. So it stays the DTLS client unless it is known to have AES-GCM.
func (c *Connection) chooseRole(offer string) {
	if c.early == nil {
		return
	}
	if c.early.hasGCM {
		c.transport.RequireGCM()
	}
	c.dtlsClient, c.early = c.early.hasGCM || !isLibWebRTC(offer), nil
}
