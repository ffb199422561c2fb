package transport

import (
	"net/netip"
	"strings"
	"testing"
)

func TestChangedAddresses(t *testing.T) {
	s := listen(t, Options{})
	before, err := s.NewSession("before", &echo{})
	if err != nil {
		t.Fatal(err)
	}
	s.AdvertiseAll([]netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::1")}, "")
	after, err := s.NewSession("after", &echo{})
	if err != nil {
		t.Fatal(err)
	}
	for c, want := range map[*Session]string{before: "127.0.0.1 192.0.2.1 2001:db8::1", after: "192.0.2.1 2001:db8::1"} {
		local, err := c.Answer(Remote{Fragment: "frag", Password: "password", Fingerprint: s.print})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		local = local.WithPriority(7)
		for line := range strings.Lines(local.Candidate + "\n" + local.Alternatives) {
			got = append(got, strings.Fields(line)[4])
		}
		if strings.Join(got, " ") != want {
			t.Errorf("candidates at %v, want %s", got, want)
		}
	}
}
