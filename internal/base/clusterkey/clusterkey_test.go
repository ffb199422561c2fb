package clusterkey

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"testing"
)

// The values are from openssl dgst -sha256 -hmac. A change would split clusters in an upgrade.
func TestDerivationIsStable(t *testing.T) {
	ca, err := newAuthority("one")
	if err != nil {
		t.Fatal(err)
	}
	scalar, _ := ca.key.Bytes()
	for got, want := range map[string]string{
		Cookie("one"):                  "96b36a6a2e25a8bf6d6e85af6a19f0d3a836c4baf685c6dc2c21b18bad12afc4",
		SigningKey("one"):              "3656e12a7a66cb24372fad2dc74ac8995ddbef486d93b1c5df6efd579e19fc82",
		hex.EncodeToString(scalar[1:]): "0c24de4afbcc5a6d1fc40274c72441290d582382561d2763fb5fe162f797e4",
		ca.template.Subject.CommonName: "Fjord cluster 756b0a490775d250",
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestWhoAcceptsWhom(t *testing.T) {
	steps := [][2]string{{"one", ""}, {"two", "one"}, {"two", ""}}
	issue := func(secrets [2]string) Certificates {
		c, err := Issue(secrets[0], secrets[1])
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	for i, verifier := range steps {
		for j, secrets := range steps {
			peer, roots, between := issue(secrets), x509.NewCertPool(), x509.NewCertPool()
			roots.AppendCertsFromPEM(issue(verifier).Authorities)
			between.AppendCertsFromPEM(peer.Chain)
			pair, err := tls.X509KeyPair(peer.Chain, peer.Key)
			if err != nil {
				t.Fatal(err)
			}
			_, err = pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, Intermediates: between})
			if adjacent := max(i-j, j-i) <= 1; adjacent != (err == nil) {
				t.Errorf("%q verifies %q: %v", verifier, secrets, err)
			}
		}
	}
}
