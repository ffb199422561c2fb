package trunk

import "github.com/pion/rtcp"

const secretName = "keys"

// SendSecret sends bytes that fit into a datagram, encrypted as SRTCP. They may be lost.
func (t *Trunk) SendSecret(secret []byte) {
	t.control(&rtcp.ApplicationDefined{Name: secretName, Data: secret})
}

// OnSecret sets the function that takes them, on the media goroutine. It must not keep them.
func (t *Trunk) OnSecret(take func([]byte)) { t.takeSecret.Store(&take) }
