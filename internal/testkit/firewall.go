package testkit

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/testkit/netem"
)

// AddBehindFirewall adds a machine that can reach only TCP port 443 of the others. Its packets
// cross an emulated link with the given shape in each direction, and then a NAT router, which has
// the address on the bridge (with its prefix length) and silently drops everything else.
func (l *Lab) AddBehindFirewall(address string, shape netem.Shape) *Host {
	l.t.Helper()
	return l.addBehindRouter(address, shape, `table inet firewall {
		chain input { type filter hook input priority 0; policy drop; }
		chain forward { type filter hook forward priority 0; policy drop; ct state established accept; iifname "inside" tcp dport 443 accept; }
	}
`)
}

// AddBehindLink is AddBehindFirewall for a machine that can reach all ports.
func (l *Lab) AddBehindLink(address string, shape netem.Shape) *Host {
	l.t.Helper()
	return l.addBehindRouter(address, shape, "")
}

func (l *Lab) addBehindRouter(address string, shape netem.Shape, rules string) *Host {
	l.t.Helper()
	router := l.AddHost(address)
	router.Run("sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward")
	router.Nft(rules + `table ip nat {
		chain post { type nat hook postrouting priority 100; oifname "eth0" masquerade; }
	}
`)
	l.hosts++
	h := &Host{t: l.t, netns: fmt.Sprintf("%sh%d", l.prefix, l.hosts), Addresses: []netip.Addr{netip.MustParseAddr("192.168.77.2")}}
	l.makeNetns(h.netns)
	outer, inner := l.addTUN(router, "inside", "192.168.77.1/24"), l.addTUN(h, "eth0", h.Addr()+"/24")
	h.Run("ip", "route", "add", "default", "via", "192.168.77.1")
	l.settle(h)

	tasks := run.NewGroup(context.Background(), "link", nil)
	failed := func(err error) { l.t.Errorf("the emulated link: %v", err) }
	netem.Connect(tasks, outer, inner, failed).Set(shape, 1, 1, time.Now())
	netem.Connect(tasks, inner, outer, failed).Set(shape, 1, 2, time.Now())
	l.t.Cleanup(func() {
		tasks.Stop()
		if err := errors.Join(outer.Close(), inner.Close(), tasks.Wait(context.Background())); err != nil {
			failed(err)
		}
	})
	return h
}

func (l *Lab) addTUN(h *Host, name, address string) (device *os.File) {
	l.t.Helper()
	if err := h.Inside(func() (err error) { device, err = netem.OpenTUN(name); return err }); err != nil {
		l.t.Fatal(err)
	}
	l.ip("-n", h.netns, "link", "set", name, "addrgenmode", "none") // the link carries no IPv6
	l.ip("-n", h.netns, "addr", "add", address, "dev", name)
	l.ip("-n", h.netns, "link", "set", name, "up")
	return device
}
