package connection

import (
	"cmp"
	"encoding/json"
	"net/netip"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu/internal/datachannel"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/lowpriority"
	"github.com/fjord-media/fjord/sfu/internal/random"
	"github.com/fjord-media/fjord/sfu/internal/turn"
	"github.com/fjord-media/fjord/sfu/transport"
)

// Node holds what all connections of one engine share.
type Node struct {
	Socket *transport.Socket
	Media  *forward.Node
	// TLSName is the host of TURN over TLS; empty: the advertised address.
	TLSName string
	// TLSAddress returns the address for which this node has a valid certificate, if any. It may be nil.
	TLSAddress func() netip.Addr
	// TLSAdvertise names TURN over TLS to all clients, and TLSFallback to those with Profile.TLS.
	TLSAdvertise, TLSFallback bool
	// SharedTLSPort serves TURN over TLS if the socket has no such port of its own; 0: none.
	SharedTLSPort uint16
	// SharedTCPPort does the same for TURN over TCP.
	SharedTCPPort uint16
	// Tasks, DataBudget and DataSenders serve the data channels.
	Tasks       *run.Group
	DataBudget  datachannel.Budget
	DataSenders lowpriority.Queue
	// AfterFunc is run.AfterFunc, except in tests.
	AfterFunc func(d time.Duration, failed func(error), fn func()) (stop func())
}

func (n *Node) delaysPlayout() bool { return n.Media.MaxPlayoutDelay > 0 }

// Server is a TURN server. It crosses between nodes as JSON: fields may be added, but not renamed.
type Server struct {
	Addr      string `json:"serverAddr"` // an IPv6 address is in brackets
	Port      int    `json:"serverPort"`
	Transport string `json:"transport"` // "udp", "tcp" or "tls"
	Password  string `json:"password"`
	Username  string `json:"username"`
}

// NewCredentials adds a TURN user, which lasts until Revoke.
func (n *Node) NewCredentials(peer string) turn.Credentials {
	return n.Socket.Turn().AddUser(peer+"-"+random.Name(4)+n.Socket.UserSuffix(), time.Now())
}

// Revoke removes a TURN user. It ignores the zero value.
func (n *Node) Revoke(c turn.Credentials) {
	if c.Username != "" {
		n.Socket.Turn().RemoveUser(c.Username)
	}
}

// PlainServers are this node's TURN servers over UDP and TCP, the preferred one first.
func (n *Node) PlainServers(c turn.Credentials) (list []Server) {
	hosts := n.Socket.Hosts()
	for _, host := range hosts {
		list = append(list, server(host, n.Socket.Candidate(), "udp", c))
	}
	if tcp, ok := n.tcp(); ok {
		for _, host := range hosts {
			list = append(list, server(host, tcp, "tcp", c))
		}
	}
	return list
}

// tcp is the preferred address of TURN over TCP.
func (n *Node) tcp() (addr netip.AddrPort, ok bool) {
	addr, ok = n.Socket.TCP()
	if ok {
		return addr, true
	}
	return netip.AddrPortFrom(n.Socket.Candidate().Addr(), n.SharedTCPPort), n.SharedTCPPort != 0
}

// Servers are this node's TURN servers for a client. tls is Profile.TLS.
func (n *Node) Servers(c turn.Credentials, tls bool) []Server {
	list := n.PlainServers(c)
	secure, ok := n.Socket.TLS()
	if !ok {
		secure = netip.AddrPortFrom(n.Socket.Candidate().Addr(), n.SharedTLSPort)
	}
	if secure.Port() != 0 && (n.TLSAdvertise || n.TLSFallback && tls) {
		for _, host := range n.tlsHosts() {
			list = append(list, server(host, secure, "tls", c))
		}
	}
	return list
}

// tlsHosts begins with the address, because the name may lead to a dead node. The name stays for clients
// that do not dial an address, such as Firefox.
func (n *Node) tlsHosts() []string {
	if n.TLSAddress == nil {
		return []string{n.TLSName}
	}

	address := n.TLSAddress()
	if !address.IsValid() {
		return []string{n.TLSName}
	}
	return []string{address.String(), n.TLSName}
}

// server uses the name unless that is empty.
func server(name string, at netip.AddrPort, transport string, c turn.Credentials) Server {
	host := cmp.Or(name, at.Addr().String())
	if strings.Contains(host, ":") && host[0] != '[' { // clients put it into a URL as it is
		host = "[" + host + "]"
	}
	return Server{Addr: host, Port: int(at.Port()), Transport: transport, Username: c.Username, Password: c.Password}
}

// Servers are the TURN servers for the client. Open comes first.
func (c *Connection) Servers() []Server {
	return c.Offered(c.node.Servers(c.config.Credentials, c.config.TLS))
}

// standbyPriority is that of the first candidate for a client with standbys. It is below those of
// relay candidates and rises with each ICE restart, so the newest path ranks highest. Otherwise
// Chromium stays with the first TURN server of its list for as long as that responds.
const standbyPriority = 1000

// maxServers is the number of TURN servers that Chromium accepts.
const maxServers = 32

// AddStandbys is for a client that keeps the TURN servers of its first offer. It takes the encoded
// PlainServers of other nodes, which accept the client's credentials only once it moves there.
func (c *Connection) AddStandbys(encoded []string) (list []Server) {
	for _, text := range encoded {
		var servers []Server
		_ = json.Unmarshal([]byte(text), &servers) // another node has written it
		servers = c.Offered(servers)
		share := max(0, maxServers-len(c.Servers())) / len(encoded)
		for _, s := range servers[:min(len(servers), share)] {
			s.Username, s.Password = c.config.Credentials.Username, c.config.Credentials.Password
			list, c.hasStandbys = append(list, s), true
		}
	}
	return list
}
