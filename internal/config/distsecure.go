package config

import (
	"fmt"
	"strconv"
)

// secureVariables say who may link up with this node, and over what.
func secureVariables() []Variable {
	path := func(name, doc string, field func(c *Config) *string) Variable {
		return Variable{
			Name: name, Ancestor: noAncestor, Type: "path", Default: "unset", Doc: doc,
			read: text(field), // the tools use them without distribution
			show: func(c Config) string {
				if c.Dist.TLS.Derived && name == "FJ_DIST_TLS_CERT" {
					return "(in memory)"
				}
				return *field(&c)
			},
		}
	}
	return []Variable{
		{
			Name: "FJ_DIST_HIDDEN", Ancestor: noAncestor, Type: "boolean", Default: "false", Boolean: true,
			Doc: "Be a hidden node, as with `erl -hidden`: connect only to the configured nodes, stay out of their `nodes()`, take no part in `global`. " +
				"For observers: it shares no rooms with any node.",
			read: whenDist(boolean("FJ_DIST_HIDDEN", func(c *Config) *bool { return &c.Dist.Hidden })),
			show: func(c Config) string { return strconv.FormatBool(c.Dist.Hidden) },
		},
		{
			Name: "FJ_DIST_HIDDEN_FROM_BEAM", Ancestor: noAncestor, Type: "boolean", Default: "false", Boolean: true,
			Doc: "Be a hidden node for BEAM nodes, but form a full cluster with other Fjord nodes. Set it when you " +
				"[join an application's cluster](cluster.md#hiding-from-an-application). Overrides `FJ_DIST_HIDDEN`.",
			read: whenDist(boolean("FJ_DIST_HIDDEN_FROM_BEAM", func(c *Config) *bool { return &c.Dist.HiddenFromBEAM })),
			show: func(c Config) string { return strconv.FormatBool(c.Dist.HiddenFromBEAM) },
		},
		{
			Name: "FJ_DIST_CONNECT_ALL", Ancestor: noAncestor, Type: "boolean", Default: "true", Boolean: true,
			Doc:  "`false` is `erl -connect_all false`: connect only to the nodes that discovery lists, and take no part in `global`.",
			read: whenDist(readConnectAll),
			show: func(c Config) string { return strconv.FormatBool(!c.Dist.NoConnectAll) },
		},
		{
			Name: "FJ_DIST_ALLOW", Ancestor: noAncestor, Type: "networks and regular expressions separated by spaces or commas", Default: "unset: all",
			Doc: "Nodes that may connect if they know the cookie: those in listed networks (`10.1.0.0/16`), and those whose whole name matches a listed " +
				"expression (`fishjam@.*`). If you list both, both have to fit.",
			read: whenDist(readDistAllow),
			show: func(c Config) string { return c.Dist.Allow.String() },
		},
		path("FJ_DIST_TLS_CERT", "PEM certificate chain of this node. Together with `FJ_DIST_TLS_KEY` it makes links run over TLS, as `erl -proto_dist inet_tls`; "+
			"all nodes of a cluster do, or none. Certificates are read again when their files change, without a restart.",
			func(c *Config) *string { return &c.Dist.TLS.CertPath }),
		path("FJ_DIST_TLS_KEY", "PEM private key of `FJ_DIST_TLS_CERT`.", func(c *Config) *string { return &c.Dist.TLS.KeyPath }),
		path("FJ_DIST_TLS_CLIENT_CERT", "PEM certificate chain for connections that this node opens, if `FJ_DIST_TLS_CERT` is for servers only.",
			func(c *Config) *string { return &c.Dist.TLS.ClientCertPath }),
		path("FJ_DIST_TLS_CLIENT_KEY", "PEM private key of `FJ_DIST_TLS_CLIENT_CERT`.", func(c *Config) *string { return &c.Dist.TLS.ClientKeyPath }),
		path("FJ_DIST_TLS_CACERT", "PEM certificates of the authorities that sign the nodes' certificates.", func(c *Config) *string { return &c.Dist.TLS.CACertPath }),
		{
			Name: "FJ_DIST_TLS_VERIFY", Ancestor: noAncestor, Type: "peer, chain or none", Default: "peer",
			Doc: "How nodes prove who they are: by a certificate signed by `FJ_DIST_TLS_CACERT` on both sides, which names the dialled node's host (`peer`) or needn't " +
				"(`chain`), or by the cookie alone (`none`).",
			read: readTLSVerify,
			show: func(c Config) string { return c.Dist.TLS.Verify },
		},
	}
}

// readConnectAll stores the negation, so that the zero Dist has the default.
func readConnectAll(r *reader, v value) {
	all := true
	boolean("FJ_DIST_CONNECT_ALL", func(*Config) *bool { return &all })(r, v)
	r.c.Dist.NoConnectAll = !all
}

func readTLSVerify(r *reader, v value) {
	switch v.text {
	case VerifyPeer, VerifyChain, VerifyNone:
		r.c.Dist.TLS.Verify = v.text
	default:
		if !r.distMatters {
			return
		}
		r.problem(v.name, fmt.Sprintf("Expected peer, chain or none, got: %s", v.text), "set %s to one of these, or unset it", v.name)
	}
}

// finishDistTLS checks the files of distribution over TLS.
func finishDistTLS(r *reader) {
	const certName, keyName, caName = "FJ_DIST_TLS_CERT", "FJ_DIST_TLS_KEY", "FJ_DIST_TLS_CACERT"
	cert, key, ca := r.seen[certName], r.seen[keyName], r.seen[caName]
	t := &r.c.Dist.TLS
	if t.Derived {
		checkDerivedTLS(r)
		return
	}
	if cert.text == "" && key.text == "" {
		for _, name := range []string{caName, "FJ_DIST_TLS_VERIFY", "FJ_DIST_TLS_CLIENT_CERT", "FJ_DIST_TLS_CLIENT_KEY"} {
			if r.seen[name].text != "" {
				r.problem(r.nameOf(name), fmt.Sprintf("%s has been set but FJ_DIST_TLS_CERT and FJ_DIST_TLS_KEY remain unset.", name),
					"set FJ_DIST_TLS_CERT and FJ_DIST_TLS_KEY, or unset %s", r.nameOf(name))
			}
		}
		*t = DistTLS{}
		return
	}
	r.optionalKeyPair(certName, keyName)
	r.optionalKeyPair("FJ_DIST_TLS_CLIENT_CERT", "FJ_DIST_TLS_CLIENT_KEY")
	if t.Verify == "" {
		t.Verify = VerifyPeer
	}
	r.authorities(ca)
}

// optionalKeyPair checks that two variables name a certificate and its key, or are both empty.
func (r *reader) optionalKeyPair(certName, keyName string) {
	switch cert, key := r.seen[certName], r.seen[keyName]; {
	case cert.text != "" && key.text != "":
		r.keyPair(cert, key)
	case cert.text != "":
		r.problem(r.nameOf(keyName), fmt.Sprintf("%s has been set but %s remains unset", certName, keyName), "set both or neither")
	case key.text != "":
		r.problem(r.nameOf(certName), fmt.Sprintf("%s has been set but %s remains unset", keyName, certName), "set both or neither")
	}
}

// authorities checks the file of certificates others are verified with.
func (r *reader) authorities(ca value) {
	const caName = "FJ_DIST_TLS_CACERT"
	if ca.text == "" {
		if r.c.Dist.TLS.Verify != VerifyNone {
			r.problem(r.nameOf(caName), "Without the authorities' certificates no node can be verified.",
				"set FJ_DIST_TLS_CACERT, or FJ_DIST_TLS_VERIFY to none if encryption without verification will do")
		}
		return
	}
	data, err := r.sys.ReadFile(ca.text)
	if err != nil {
		r.problem(ca.name, fmt.Sprintf("The file cannot be read: %v.", err), "let %s name a readable PEM file", ca.name)
		return
	}
	if fault := authoritiesFault(data); fault != "" {
		r.problem(ca.name, fault, "let %s name a PEM file with the authorities' certificates", ca.name)
	}
}
