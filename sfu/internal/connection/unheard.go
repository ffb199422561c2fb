package connection

import "time"

// unheardLimit is how long a client may take, after its first answer, until its media
// connection stands. What does not stand then is closed to it, somewhere between.
const unheardLimit = 10 * time.Second

// watchFirst has the log tell when nothing arrives from a client at all: it sees and
// hears nobody, and knows no reason. Its ICE has tried every address several times by
// then.
func (c *Connection) watchFirst() {
	c.node.AfterFunc(unheardLimit, c.config.Owner.Fail, func() {
		c.config.Owner.Post(func() {
			if c.ready || c.transport.Route() != nil {
				return
			}
			socket := c.node.Socket
			fields := []any{"udp", socket.Candidate().String()}
			if tcp, ok := c.node.tcp(); ok {
				fields = append(fields, "tcp", tcp.String())
			}
			if secure, ok := socket.TLS(); ok {
				fields = append(fields, "tls", secure.String())
			}
			c.config.Log.Warn("no media has arrived from the client for 10 s: it must reach this address and port", fields...)
		})
	})
}
