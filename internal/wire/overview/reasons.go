package overview

import (
	"net"
	"strings"
)

// cause is why a node cannot be reached: a clause for after "can't be reached: ", and what
// to do about it. weight tells causes apart that several nodes give of one: the more a
// cause says, the greater.
type cause struct {
	kind   string
	weight int
	why    string
	fix    string
}

// fixFor is what to do when only one node cannot reach the other, which runs.
func (c cause) fixFor(from string) string {
	fix, _, _ := strings.Cut(c.fix, ". If ") // it won't be back
	return strings.ReplaceAll(fix, "the other nodes", from)
}

// SecretMismatch explains a failed TLS handshake of a node with derived certificates.
const SecretMismatch = "the two nodes do not have the same FJ_CLUSTER_SECRET"

// The details of a sighting whose own node refuses to dial.
const (
	WeakCookie = "its address is public, and the cookie is public or has fewer than 16 characters"
	NotAllowed = "FJ_DIST_ALLOW does not list it"
)

// Weights of causes.
const (
	vague   = iota // no connection attempt has finished since the start, or since the connection ended
	network        // something between the nodes, or on the other's host
	certain        // the other node itself has answered
	own            // the node that has the sighting refuses the other
)

// causeOf puts the reason of a sighting in words. from is the node that has it.
func causeOf(s Sighting, from string) cause {
	host, port := place(s)
	if s.State == LinkDialling && s.Reason == "" {
		return cause{KindLink, vague, "the first connection attempt is still in progress", "Check again in a few seconds, when it has succeeded or timed out"}
	}
	if strings.Contains(s.Detail, SecretMismatch) {
		return cause{KindCookie, certain, SecretMismatch, "Copy FJ_CLUSTER_SECRET from a working node, and restart. A BEAM node needs the files of `fjord credentials`"}
	}
	switch s.Detail {
	case WeakCookie:
		return cause{KindCookie, own, WeakCookie,
			"Set FJ_DIST_COOKIE to the output of `openssl rand -hex 32`, the same on all nodes, and restart. Give a trial its own FJ_SERVER_API_TOKEN too"}
	case NotAllowed:
		return cause{KindConfiguration, own, NotAllowed, "Add " + host + " to FJ_DIST_ALLOW on " + from + ", and restart that node"}
	}
	forget := ". If it won't be back, run `fjord forget " + s.Node + "`"
	start := "Start it" + forget
	switch s.Reason {
	case "not_registered":
		if len(s.Registered) > 0 {
			return cause{KindMissingNode, network, "EPMD on " + host + " doesn't know it, and has only " + aliveNames(s.Registered),
				"Start it, or correct the name: FJ_DIST_NODES needs the exact one, and DNS discovery finds only nodes " +
					"with the same part before the @ in FJ_DIST_NODE_NAME" + forget}
		}
		return cause{KindMissingNode, network, "it isn't running (EPMD on " + host + " doesn't know it)", start}
	case "epmd_refused":
		return cause{KindMissingNode, network, "nothing listens on TCP port " + port + " of " + host + ", where its EPMD should be",
			"Start it, or run `fjord check` on " + host + " to see whether its EPMD listens on loopback only" + forget}
	case "dial_refused":
		return cause{KindMissingNode, network, "nothing listens on its TCP port " + port, start}
	case "dial_timeout", "epmd_timeout":
		return cause{KindLink, network, "no answer on TCP port " + port + " of " + host,
			"Check that " + host + " is running, and open its TCP port " + port + " for the other nodes"}
	case "host_unresolvable":
		return cause{KindLink, network, "the name " + host + " has no address",
			"Add " + host + " to DNS or to /etc/hosts on the host of " + from + ". If the node won't be back, run `fjord forget " + s.Node + "`"}
	case "cookie_mismatch":
		return cause{KindCookie, certain, "its cookie is another one",
			"Set FJ_DIST_COOKIE as on the nodes that work, or unset it if they have only FJ_CLUSTER_SECRET, and restart the node that you change"}
	}
	return rarely(s, host)
}

// rarely is causeOf for reasons of which each has its own page in docs/reference/erlang.md.
func rarely(s Sighting, host string) cause {
	switch s.Reason {
	case "bad_certificate", "certificate_refused", "tls":
		return cause{KindCertificate, certain, "their certificates don't fit (" + s.Detail + ")",
			"Renew FJ_DIST_TLS_CERT on both hosts, from the authority in FJ_DIST_TLS_CACERT"}
	case "tls_mismatch":
		return cause{KindConfiguration, certain, "one of the two nodes encrypts links and the other doesn't",
			"Set FJ_DIST_TLS_CERT, FJ_DIST_TLS_KEY and FJ_DIST_TLS_CACERT on all nodes, or on none. The same goes for FJ_CLUSTER_SECRET"}
	case "name_kind":
		return cause{KindConfiguration, certain, "one of the two nodes has a short name and the other a long one", "Set FJ_DIST_MODE to the same value on all nodes"}
	case "name_refused":
		return cause{KindConfiguration, certain, "one of the two nodes refuses the other",
			"Add both hosts to FJ_DIST_ALLOW on both nodes. Across public addresses, also set FJ_DIST_COOKIE to a secret of at least 16 characters"}
	case "wrong_node":
		return cause{KindConfiguration, certain, "another node answers at its address", "Give each node a name of its own in FJ_DIST_NODE_NAME, with an address that leads to it"}
	case "", "none", "closed_by_peer", "ticked_out", "removed", "replaced":
		return cause{KindLink, vague, "the connection to it broke", "Check that " + host + " is running, and look at the node's log"}
	}
	return cause{KindLink, network, s.Detail, "Look at the log of " + s.Node}
}

// place is the host and port that a sighting is about.
func place(s Sighting) (host, port string) {
	if host, port, err := net.SplitHostPort(s.At); err == nil {
		return host, port
	}
	port = "4369"
	if strings.HasPrefix(s.Reason, "dial") {
		port = "of FJ_DIST_MIN_PORT"
	}
	return hostOf(s.Node), port
}

// aliveNames lists the parts of node names before the @.
func aliveNames(nodes []string) string {
	names := make([]string, len(nodes))
	for i, name := range nodes {
		names[i], _, _ = strings.Cut(name, "@")
	}
	return strings.Join(names, ", ")
}

// hostOf is the part of a node's name after the @.
func hostOf(name string) string {
	_, host, _ := strings.Cut(name, "@")
	return host
}
