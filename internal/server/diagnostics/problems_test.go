package diagnostics

import (
	"context"
	"crypto/x509"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/cluster"
)

// TestEndOfCertificates: operators hear of it when their tools have failed to renew it,
// not each time a certificate is renewed.
func TestEndOfCertificates(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Now()
	for _, c := range []struct {
		life, left time.Duration
		want       string
	}{
		{365 * day, 30 * day, ""},
		{365 * day, 20*day + time.Hour, "warning: The certificate in /c.pem (FJ_SSL_CERT_PATH) expires in 20 days."},
		{90 * day, 29 * day, ""}, // renewed about now
		{90 * day, 3*day + time.Hour, "expires in 3 days."},
		{6 * day, 2 * day, ""},
		{6 * day, day + time.Minute, "expires in 24 hours."},
		{90 * day, -time.Minute, "error: The certificate in /c.pem (FJ_SSL_CERT_PATH) has expired"},
	} {
		leaf := &x509.Certificate{NotBefore: now.Add(c.left - c.life), NotAfter: now.Add(c.left)}
		got := ""
		for _, p := range ending("FJ_SSL_CERT_PATH", "/c.pem", leaf, now) {
			got = p.Severity + ": " + p.Text
		}
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%v of %v are left: %q, want %q", c.left, c.life, got, c.want)
		}
	}
}

// TestWaysBack: only nodes that have dialled are tried, not more than twice a minute, and
// one that does not answer holds up nobody.
func TestWaysBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := func(name string, state cluster.State, dialled bool) cluster.NodeReport {
			return cluster.NodeReport{PeerStatus: cluster.PeerStatus{Node: name, State: state, Dialled: dialled}}
		}
		nodes := []cluster.NodeReport{node("a", cluster.Up, false), node("b", cluster.Up, false), node("c", cluster.Up, true), node("d", cluster.Down, false)}
		asked := make(chan string, 10)
		reach := func(ctx context.Context, name string) error {
			asked <- name
			if name == "a" {
				return nil
			}
			<-ctx.Done()
			return errors.New("silence")
		}
		var w reverseDials
		for range 2 {
			began := time.Now()
			if wrong := w.check(t.Context(), nodes, reach); len(wrong) != 1 || wrong["b"] == nil || time.Since(began) > reverseDialLimit {
				t.Errorf("%v after %v", wrong, time.Since(began))
			}
		}
		if len(asked) != 2 {
			t.Errorf("%d nodes were tried", len(asked))
		}
		time.Sleep(reverseDialEvery)
		w.check(t.Context(), nodes[:1], reach)
		if len(asked) != 3 || len(w.known) != 1 {
			t.Errorf("%d nodes were tried, %d are known", len(asked), len(w.known))
		}
	})
}
