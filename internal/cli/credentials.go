package cli

import (
	"encoding/pem"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/fjord-media/fjord/internal/base/clusterkey"
	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/config"
)

// sslDistConf turns off the check of host names: a certificate of the cluster's CA proves membership.
const sslDistConf = `%%%% -*- coding: utf-8 -*-
[{server, [{certfile, "%[1]s/node.pem"}, {keyfile, "%[1]s/node.key"}, {cacertfile, "%[1]s/ca.pem"},
           {verify, verify_peer}, {fail_if_no_peer_cert, true}, {versions, ['tlsv1.3', 'tlsv1.2']}]},
 {client, [{certfile, "%[1]s/node.pem"}, {keyfile, "%[1]s/node.key"}, {cacertfile, "%[1]s/ca.pem"},
           {verify, verify_peer}, {customize_hostname_check, [{match_fun, fun(_, _) -> true end}]}, {versions, ['tlsv1.3', 'tlsv1.2']}]}].
`

func credentialsCommand() command {
	return command{
		name: "credentials", args: "[flags] FOLDER", summary: "write the cookie and TLS files with which a BEAM node joins a cluster that has FJ_CLUSTER_SECRET",
		uses: someVariables("FJ_CLUSTER_SECRET", "FJ_CLUSTER_SECRET_FILE", "FJ_DIST_COOKIE"), run: runCredentials,
	}
}

func runCredentials(c call) int {
	if len(c.args) != 1 || c.args[0] == "" {
		_, _ = fmt.Fprintln(c.stderr, "Usage: fjord credentials [flags] FOLDER")
		return exitUsage
	}
	if c.args[0] == "-" {
		_, _ = fmt.Fprintln(c.stderr, "fjord credentials: it writes several files, so it needs a folder and cannot use standard output")
		return exitUsage
	}
	cfg, _, ok := load(c)
	if !ok {
		return exitFailure
	}
	folder := filepath.Clean(c.args[0])
	if err := writeCredentials(folder, cfg.Dist); err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord credentials:", err)
		return exitFailure
	}
	_, _ = fmt.Fprintf(c.stdout, "Wrote %s. The BEAM node must find the folder at this path. Keep it private: it gives full access to the cluster.\n", folder)
	return exitOK
}

func writeCredentials(folder string, d config.Dist) error {
	if !d.TLS.Derived {
		return errors.New("it needs FJ_CLUSTER_SECRET, and FJ_DIST_TLS_CERT must be unset")
	}
	issued, err := clusterkey.Issue(string(d.Secret), string(d.OldSecret))
	if err == nil {
		err = durable.MkdirAll(folder, 0o700)
	}
	if err != nil {
		return err
	}
	// OTP sends no certificate if its chain ends at an old CA that the server no longer names.
	leaf, _ := pem.Decode(issued.Chain)
	escaped := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(folder)
	for name, content := range map[string][]byte{
		"cookie": []byte(d.Cookie), "node.pem": pem.EncodeToMemory(leaf), "node.key": issued.Key, "ca.pem": issued.Authorities,
		"ssl_dist.conf": fmt.Appendf(nil, sslDistConf, escaped),
	} {
		if err := writePrivately(filepath.Join(folder, name), content); err != nil {
			return err
		}
	}
	return nil
}
