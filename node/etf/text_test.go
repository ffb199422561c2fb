package etf

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
)

type labelledAddr struct {
	*netip.Addr
	Label string
}

func (a labelledAddr) MarshalText() ([]byte, error) { return []byte(a.Label), nil }

func TestTextOfAnEmbeddedFieldLosesNoOther(t *testing.T) {
	address := netip.MustParseAddr("192.0.2.1")
	type host struct {
		netip.Addr
		Name string
	}
	for _, v := range []any{host{address, "db"}, &host{address, "db"}} {
		if _, err := FromGo(v); !errors.Is(err, ErrType) || !strings.Contains(err.Error(), "embedded Addr, which lacks its field Name") {
			t.Errorf("%T: %v", v, err)
		}
	}

	type wrapper struct {
		netip.Addr
		Cache string `etf:"-"`
	}
	for v, want := range map[any]string{wrapper{Addr: address}: "192.0.2.1", labelledAddr{&address, "db"}: "db", labelledAddr{nil, "db"}: "db"} {
		var got string
		if term, err := FromGo(v); err != nil || ToGo(term, &got) != nil || got != want {
			t.Errorf("%T: %q, %v", v, got, err)
		}
	}
}
