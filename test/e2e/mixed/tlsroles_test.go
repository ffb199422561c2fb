//go:build e2e

package mixed

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// roleCertificates makes a CA, and a certificate for each role that is valid for no other.
const roleCertificates = `
key="-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
openssl req -x509 $key -days 2 -subj /CN=ca -keyout ca.key -out ca.pem
for role in server client; do
  openssl req -new $key -subj /CN=localhost -keyout $role.key -out $role.csr
  printf 'subjectAltName=DNS:localhost\nextendedKeyUsage=%sAuth\n' $role > $role.ext
  openssl x509 -req -in $role.csr -CA ca.pem -CAkey ca.key -CAcreateserial -days 2 -extfile $role.ext -out $role.pem
done`

// With a certificate for each role, Fjord and a BEAM node connect in both directions. With only
// the server's, Fjord warns at the start and names the cause of each failed dial.
func TestSeparateTLSCertificates(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "openssl", "erl")
	dir := t.TempDir()
	openssl := exec.CommandContext(t.Context(), "sh", "-ec", roleCertificates)
	openssl.Dir = dir
	if out, err := openssl.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	file := func(name string) string { return filepath.Join(dir, name) }
	section := func(role, more string) string {
		return fmt.Sprintf("{%s, [{certfile, %q}, {keyfile, %q}, {cacertfile, %q}, {verify, verify_peer}%s]}", role, file(role+".pem"), file(role+".key"), file("ca.pem"), more)
	}
	conf := "[" + section("server", ", {fail_if_no_peer_cert, true}") + ", " + section("client", "") + "].\n"
	if err := os.WriteFile(file("ssl_dist.conf"), []byte(conf), 0o600); err != nil {
		t.Fatal(err)
	}
	w := newWorld(t)
	b := testkit.StartBEAM(t, testkit.BEAMOptions{
		Name: "beam@localhost", Env: w.EPMDEnv(), Args: []string{"-connect_all", "false", "-proto_dist", "inet_tls", "-ssl_dist_optfile", file("ssl_dist.conf")},
	})
	b.LoadTLS(t)
	w.Env["FJ_DIST_TLS_CERT"], w.Env["FJ_DIST_TLS_KEY"], w.Env["FJ_DIST_TLS_CACERT"] = file("server.pem"), file("server.key"), file("ca.pem")

	single := w.fjord("single@localhost", "FJ_DIST_NODES", "beam@localhost")
	single.WaitLog(t, time.Second, `\[warning\] the certificate in .*server.pem lacks the extended key usage clientAuth.*FJ_DIST_TLS_CLIENT_CERT`)
	warns(t, single, "Set FJ_DIST_TLS_CLIENT_CERT and FJ_DIST_TLS_CLIENT_KEY")
	single.WaitLog(t, 5*time.Second, `unable to connect to :beam@localhost: .*clientAuth`)
	single.Stop(t)

	w.Env["FJ_DIST_TLS_CLIENT_CERT"], w.Env["FJ_DIST_TLS_CLIENT_KEY"] = file("client.pem"), file("client.key")
	f1 := w.fjord("f1@localhost", "FJ_DIST_NODES", "beam@localhost")
	f1.WaitLog(t, 5*time.Second, `connected to :beam@localhost`)
	w.fjord("f2@localhost")
	testkit.Within(t, 5*time.Second, "the BEAM node dials f2", func() bool { return b.Eval(t, "net_adm:ping(f2@localhost).") == "pong" })
	if strings.Contains(f1.Log(), "extended key usage") {
		t.Errorf("a warning about correct certificates: %s", f1.Log())
	}
	var env []string
	for name, value := range w.Env {
		env = append(env, name+"="+value)
	}
	ping := testkit.Start(t, testkit.Command{Name: "fjord ping", Path: testkit.Binary(t), Args: []string{"ping", "--timeout=1m", "beam@localhost"}, Env: env})
	if code := ping.WaitExit(t, 5*time.Second); code != 0 {
		t.Errorf("fjord ping: status %d: %s", code, ping.Log())
	}
}
