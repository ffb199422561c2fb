package httpapi

import (
	"net/http"

	"github.com/gin-gonic/gin"
)

// Who needs a port: the values of Port.For.
const (
	ForClients    = "clients"
	ForNodes      = "nodes"
	ForPrometheus = "prometheus"
)

// Port is a port that a node listens on, and who has to reach it.
type Port struct {
	Name      string        `json:"name"`     // api, media, media_tcp, media_tls, rtmp, sip, sip_tcp, sip_audio, metrics, epmd, distribution or gossip
	For       string        `json:"for"`      // clients, nodes or prometheus
	Protocol  string        `json:"protocol"` // tcp or udp
	Port      int           `json:"port"`     // 0: known once the node has started
	Range     string        `json:"range"`    // what it is chosen from at each start, such as 50000-59999 or any; "" when it is fixed
	Listens   string        `json:"listens"`  // address listened on; "" stands for all
	Open      bool          `json:"open"`     // other machines get there, as far as the node can tell: it knows no firewalls
	Reached   string        `json:"reached"`  // host:port[/path] that those who need it are told; "" when they are not told
	TLS       bool          `json:"tls"`
	Variables PortVariables `json:"variables"`
	// AlsoForNodes says that other nodes need this port of the clients too, because rooms span nodes.
	AlsoForNodes bool `json:"alsoForNodes,omitempty"`
}

// PortVariables are the settings that change a port; "" when there is none.
type PortVariables struct {
	Port    string `json:"port"`
	Listens string `json:"listens"`
	Reached string `json:"reached"`
}

// PortReport is the answer to GET /cluster/ports.
type PortReport struct {
	Node  string `json:"node"` // "" when not distributed
	Ports []Port `json:"ports"`
}

// listPorts is GET /cluster/ports.
func (a *operatorAPI) listPorts(c *gin.Context) {
	writeJSON(c.Writer, http.StatusOK, data{a.Cluster.Ports(c.Request.Context())})
}
