package config

import (
	"strconv"
	"strings"
	"time"
)

const defaultEPMDPort = 4369

func defaultDist() Dist {
	return Dist{
		Strategies:      []string{StrategyNodesList},
		Cookie:          defaultCookie,
		PollingInterval: 5 * time.Second,
		EPMD:            EPMDAuto,
		EPMDPort:        defaultEPMDPort,
		NetTickTime:     60 * time.Second,
		ResourceTypes:   []string{"a", "aaaa"},
		Gossip:          Gossip{Port: 45892, ListenIP: "0.0.0.0", Multicast: "233.252.1.32", TTL: 1},
		Kubernetes:      Kubernetes{ClusterDomain: "cluster.local"},
		ConnectTimeout:  7 * time.Second,
		GracePeriod:     10 * time.Second,
		RPCTimeout:      500 * time.Millisecond,
	}
}

func distVariables() []Variable {
	var all []Variable
	for _, part := range [][]Variable{discoveryVariables(), strategyVariables(), meetingVariables(), listenVariables(), secureVariables()} {
		all = append(all, part...)
	}
	return inGroup(GroupDistribution, all)
}

// discoveryVariables say who this node is and whom it looks for.
func discoveryVariables() []Variable {
	return []Variable{
		{
			Name: "FJ_DIST_ENABLED", Type: "boolean", Default: "false; true with `FJ_CLUSTER_SERVERS`", Boolean: true,
			Doc:  "Join a cluster. Unless this is `true`, the variables below are not read, except `FJ_DIST_MODE`.",
			read: readDistEnabled,
			show: func(c Config) string { return strconv.FormatBool(c.Dist.Enabled) },
		},
		{
			Name: "FJ_DIST_STRATEGY_NAME", Type: "NODES_LIST, STATIC, DNS, GOSSIP, KUBERNETES; separated by spaces or commas", Default: "NODES_LIST",
			Doc:  "How to [find other nodes](cluster.md#discovery-strategies), in one way or several.",
			read: readStrategy,
			show: func(c Config) string { return strings.Join(c.Dist.Strategies, " ") },
		},
		{
			Name: "FJ_DIST_MODE", Type: "sname or name", Default: "sname",
			Doc:  "Short node names (`f1@host`) or long ones (`f1@host.example.com`, `f1@10.0.0.1`), the same on all nodes. `DNS` and `KUBERNETES` need `name`.",
			read: readMode,
			show: func(c Config) string {
				if c.Dist.LongNames {
					return "name"
				}
				return "sname"
			},
		},
		{
			Name: "FJ_DIST_NODE_NAME", Type: "name@host", Default: "`fishjam@<hostname>`",
			Doc:  "Name of this node. With `DNS`, this node's address takes the place of the host.",
			read: readNodeName,
			show: func(c Config) string { return c.Dist.NodeName },
		},
		{
			Name: "FJ_DIST_COOKIE", Type: "string", Default: "fishjam_cookie, only in a trial or on loopback", Secret: true, HasFile: true, clusterWide: true,
			Doc:  "Erlang cookie. If it is unset, `FJ_CLUSTER_SECRET` determines it; that cookie stays accepted when you set another. It authenticates nodes but encrypts nothing: keep the cluster in a private network, or use TLS.",
			read: readCookie(func(d *Dist, cookie Secret) { d.Cookie, d.CookieSet = cookie, true }),
			show: func(c Config) string { return string(c.Dist.Cookie) },
		},
		old("FJ_DIST_COOKIE", "Nodes can connect with either cookie.",
			readCookie(func(d *Dist, cookie Secret) { d.OldCookie = cookie }), func(c *Config) *Secret { return &c.Dist.OldCookie }),
		{
			Name: "FJ_DIST_NODES", Type: "node names separated by spaces or commas", Default: "none",
			Doc:  "Nodes to connect to. The node's own name may be among them, so all nodes can have the same list.",
			read: readNodes,
			show: func(c Config) string { return strings.Join(c.Dist.Nodes, " ") },
		},
	}
}

// listenVariables say where this node can be reached by others.
func listenVariables() []Variable {
	return []Variable{
		{
			Name: "FJ_DIST_MIN_PORT", Type: "port", Default: "any port (image: 9000)",
			Doc:  "Lowest port the distribution listener may take.",
			read: distPort(func(c *Config) *int { return &c.Dist.MinPort }),
			show: func(c Config) string { return showNumber(c.Dist.MinPort) },
		},
		{
			Name: "FJ_DIST_MAX_PORT", Type: "port", Default: "`FJ_DIST_MIN_PORT` (image: 9000)",
			Doc:  "Highest port the distribution listener may take.",
			read: distPort(func(c *Config) *int { return &c.Dist.MaxPort }),
			show: func(c Config) string { return showNumber(c.Dist.MaxPort) },
		},
		{
			Name: "FJ_DIST_LISTEN_IP", Ancestor: noAncestor, Type: "IP address", Default: "all addresses; loopback when the node's host is loopback",
			Doc:  "Address the distribution listener binds to.",
			read: readDistListen,
			show: func(c Config) string { return c.Dist.ListenIP },
		},
		{
			Name: "FJ_DIST_EPMD", Ancestor: noAncestor, Type: "auto, embedded, external or off", Default: "auto",
			Doc: "How Fjord uses EPMD. Every mode except `off` uses an EPMD that is already running. If there is none, `auto` starts one that outlives this node, `embedded` serves it in this " +
				"process, and `external` starts none. With `off`, all nodes listen on the same port, which `FJ_DIST_MIN_PORT` and `FJ_DIST_MAX_PORT` both name, " +
				"as with `erl -start_epmd false -erl_epmd_port N`.",
			read: readEPMD,
			show: func(c Config) string { return c.Dist.EPMD },
		},
		{
			Name: "FJ_DIST_PEER_PORT", Ancestor: noAncestor, Type: "port", Default: "`FJ_DIST_MIN_PORT`",
			Doc:  "Without EPMD: the port of all other nodes, if it isn't this node's own.",
			read: whenDist(port("FJ_DIST_PEER_PORT", func(c *Config) *int { return &c.Dist.PeerPort })),
			show: func(c Config) string { return showNumber(c.Dist.PeerPort) },
		},
		{
			Name: "FJ_DIST_NET_TICKTIME", Ancestor: noAncestor, Type: "seconds", Default: "60", clusterWide: true,
			Doc:  "Close a link on which nothing arrives for this long (Erlang's `net_ticktime`).",
			read: readTickTime,
			show: func(c Config) string { return strconv.Itoa(int(c.Dist.NetTickTime / time.Second)) },
		},
		{
			Name: "ERL_EPMD_PORT", Type: "port", Default: "4369",
			Doc:  "Port of EPMD, the port mapper, on all hosts of the cluster.",
			read: readEPMDPort,
			show: func(c Config) string { return strconv.Itoa(c.Dist.EPMDPort) },
		},
		{
			Name: "ERL_EPMD_ADDRESS", Type: "IP addresses separated by spaces or commas", Default: "those of the distribution listener",
			Doc:  "Addresses that an EPMD started by Fjord listens on, besides loopback.",
			read: readEPMDAddress,
			show: func(c Config) string { return c.Dist.EPMDAddress },
		},
	}
}
