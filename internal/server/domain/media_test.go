package domain

import (
	"cmp"
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/config"
)

// mediaCase is a machine, its network and a name server.
type mediaCase struct {
	own, records string
	later        string // records after the start; "none": the name server fails
	setting      string // FJ_WEBRTC_TURN_IP
	cluster      bool
	liveKit      bool
	hairpin      string // records that lead back to the node
	others       string // records where other nodes respond
	seenAs       string // by them

	want, problem string
	got           string
}

func (c *mediaCase) AdvertiseAll(ips []netip.Addr, name string) {
	c.got = ""
	for _, ip := range ips {
		c.got += ip.String() + " "
	}
	c.got = strings.TrimSpace(c.got + name)
}

func (c *mediaCase) Probe(ip netip.Addr) (own bool, mapped netip.Addr) {
	if slices.Contains(addrs(c.others), ip) {
		mapped = netip.MustParseAddr(c.seenAs)
	}
	return slices.Contains(addrs(c.hairpin), ip), mapped
}

func TestMediaAddresses(t *testing.T) {
	const three, lan, both = "192.0.2.1 192.0.2.2 192.0.2.3", "10.0.0.2", "192.0.2.1 2001:db8::1"
	const eight = three + " 192.0.2.4 192.0.2.5 192.0.2.6 192.0.2.7 192.0.2.8"
	for what, c := range map[string]*mediaCase{
		"both families":         {own: both + " 172.17.0.1", records: both, want: both},
		"no AAAA record":        {own: both, records: "192.0.2.1", want: both},
		"IPv6 only":             {own: "2001:db8::1 10.0.0.2", records: "2001:db8::1", want: "2001:db8::1"},
		"the record is late":    {own: lan, later: "192.0.2.1", want: "192.0.2.1 10.0.0.2"},
		"the record is fixed":   {own: "192.0.2.1", records: "192.0.2.9", later: "192.0.2.1", want: "192.0.2.1"},
		"dynamic DNS":           {own: lan, records: "192.0.2.1", later: "192.0.2.2", want: "192.0.2.2 10.0.0.2"},
		"the name server fails": {own: lan, records: "192.0.2.1", later: "none", want: "192.0.2.1 10.0.0.2"},
		"the name moves away":   {own: "192.0.2.1", records: "192.0.2.1", later: "192.0.2.9", want: "192.0.2.1", problem: "DNS points elsewhere"},
		"never a record":        {own: "192.0.2.1", want: "192.0.2.1 " + name, problem: "has no DNS record"},
		"floating address":      {own: "192.0.2.1", records: "192.0.2.9", hairpin: "192.0.2.9", want: "192.0.2.9 192.0.2.1"},
		"split DNS":             {own: lan, records: lan, want: lan + " " + name, problem: "media address is private"},

		"explicit list":    {own: lan, setting: "media.example.com,10.0.0.9", records: "192.0.2.5", later: both, want: both + " 10.0.0.9"},
		"explicit private": {own: lan, setting: lan, want: lan, problem: "media address is private"},

		"NAT without LiveKit":     {own: lan, setting: "192.0.2.1", want: "192.0.2.1"},
		"LiveKit behind NAT":      {liveKit: true, own: lan + " 172.17.0.1", setting: "192.0.2.1", want: "192.0.2.1 " + lan},
		"LiveKit with a name":     {liveKit: true, own: lan, setting: "media.example.com", records: "192.0.2.5", want: "192.0.2.5 " + lan},
		"LiveKit with its choice": {liveKit: true, own: "172.17.0.1 " + lan, setting: "192.0.2.1," + lan, want: "192.0.2.1 " + lan},
		"LiveKit without NAT":     {liveKit: true, own: "192.0.2.1 " + lan, setting: "192.0.2.1", want: "192.0.2.1"},
		"LiveKit at the limit":    {liveKit: true, own: lan, setting: strings.ReplaceAll(eight, " ", ","), want: eight},
		"LiveKit on loopback":     {liveKit: true, own: lan, setting: "127.0.0.1", want: "127.0.0.1"},

		"cluster":                {cluster: true, own: "192.0.2.2", records: three + " 2001:db8::1", want: "192.0.2.2"},
		"load balancer":          {cluster: true, own: both, records: "192.0.2.9", want: both},
		"NAT with hairpinning":   {cluster: true, own: lan, records: three, hairpin: "192.0.2.2", want: "192.0.2.2 10.0.0.2"},
		"NAT, seen by a node":    {cluster: true, own: lan, records: three, others: "192.0.2.1", seenAs: "192.0.2.3", want: "192.0.2.3 10.0.0.2"},
		"NAT, one record left":   {cluster: true, own: lan, records: three, others: "192.0.2.1 192.0.2.3", seenAs: "192.0.2.1", want: "192.0.2.2 10.0.0.2"},
		"NAT without a response": {cluster: true, own: lan, records: three, want: lan, problem: "known to lead to this node"},
		"NAT, the cluster grows": {cluster: true, own: lan, records: "192.0.2.2", later: three, want: "192.0.2.2 10.0.0.2"},
	} {
		t.Run(what, func(t *testing.T) { synctest.Test(t, c.run) })
	}
}

func (c *mediaCase) run(t *testing.T) {
	cfg := settings(t)
	if c.setting != "" {
		cfg = settings(t, "--webrtc-turn-ip="+c.setting)
	}
	if cfg.Dist.Enabled = c.cluster; c.liveKit {
		cfg.LiveKit.Keys = []config.LiveKitKey{{Name: "key"}}
	}
	ctx, cancel := context.WithTimeout(t.Context(), unsettledEvery+time.Second)
	defer cancel()
	lookup := func(context.Context, string) ([]netip.Addr, error) { return addrs(c.records), nil }
	m := resolveMedia(ctx, cfg, lookup, func() []netip.Addr { return addrs(c.own) }, slog.New(slog.DiscardHandler))
	m.Attach(ctx, c)
	c.records = strings.TrimPrefix(cmp.Or(c.later, c.records), "none")
	must(t, m.Run(ctx))
	list := m.Problems()
	if c.got != c.want || (len(list) == 0) != (c.problem == "") || c.problem != "" && !strings.Contains(list[0].Text, c.problem) {
		t.Errorf("advertised %q, want %q; problems %+v", c.got, c.want, list)
	}
}

func TestStartLogsAnAddressThatWasAdded(t *testing.T) {
	for own, want := range map[string][]string{
		"192.0.2.1": nil,
		"10.0.0.2":  {"INFO The media address is now 192.0.2.1, 10.0.0.2, from 192.0.2.1"},
	} {
		cfg, log := settings(t, "--webrtc-turn-ip=192.0.2.1"), &logtest.Book{}
		cfg.LiveKit.Keys = []config.LiveKitKey{{Name: "key"}}

		m := resolveMedia(t.Context(), cfg, nil, func() []netip.Addr { return addrs(own) }, slog.New(log))
		m.Attach(t.Context(), &mediaCase{})

		if got := log.All(); !slices.Equal(got, want) {
			t.Errorf("on %s: logged %q, want %q", own, got, want)
		}
	}
}
