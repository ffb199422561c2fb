//go:build interop

package beam

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/mapper"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// wholeValues cross whole, or the caller learns why not.
func (s *shop) wholeValues(t *testing.T) {
	type outcome struct{ Cause error }
	type row struct{ Columns [57]int64 }
	s.serve(t, "Whole", describing[search](), describing[map[string]int](), describing[[]row]())
	s.serve(t, "Failing", OnCall(func(context.Context, int) (outcome, error) { return outcome{errors.New("disk full")}, nil }))
	s.serve(t, "Large", OnCall(func(_ context.Context, bytes uint) (big.Int, error) {
		return *new(big.Int).Lsh(big.NewInt(1), 8*bytes-1), nil
	}))

	for _, c := range []struct{ service, request, pattern string }{
		{"Whole", `[limit: 1] ++ [limit: 2]`, `{:ok, "beam.search {1 }"}`},
		{"Whole", `[depth: 1] ++ [depth: 2]`, `{:ok, "map[string]int map[depth:1]"}`},
		{"Whole", `~D[2026-03-04]`, `{:error, {:bad_request, _}}`},
		{"Whole", `Enum.to_list(1..5_000_000)`, `{:error, {:bad_request, "no handler takes this: [0]: integer 1, want beam.row"}}`},
		{"Failing", `1`, `{:error, "cause: Go value is not a term: errors.errorString has no exported field"}`},
		{"Large", `524_280`, `{:ok, n} when is_integer(n)`},
		{"Large", `524_281`, `{:error, "term is too large: an integer of 524281 bytes" <> _}`},
	} {
		s.expect(t, fmt.Sprintf(`got = GenServer.call({%s, :go@localhost}, %s, :infinity); match?(%s, got) || got`, c.service, c.request, c.pattern), "true")
	}
}

// OTP closes the connection for a term that it cannot hold, and all other calls fail with it.
func TestTheNewestOTPHoldsWhatIsSent(t *testing.T) {
	const peer = "otp@localhost"
	port := int(mapper.Start(t).Port())
	n, err := Start(t.Context(), Options{Name: "go@localhost", Cookie: "secret", EPMDPort: port, EPMD: node.EPMDExternal})
	must(t, err)
	t.Cleanup(func() { must(t, n.Stop(context.Background())) })
	otp := testkit.StartBEAM(t, testkit.BEAMOptions{
		OTP: testkit.OTP{Erl: testkit.NeedInstalled(t, "tools/otp-newest/bin/erl")}, Name: peer, Cookie: "secret",
		Env: []string{fmt.Sprintf("ERL_EPMD_PORT=%d", port)}, Args: []string{"-kernel", "inet_dist_use_interface", "{127,0,0,1}"},
	})

	integer := func(bytes uint) *big.Int { return new(big.Int).Lsh(big.NewInt(1), 8*bytes-1) }
	fun := func(free int) etf.Fun { return etf.Fun{Free: slices.Repeat([]etf.Term{etf.OK}, free)} }
	var local []byte
	must(t, n.Apply(bounded(t), peer, "erlang", "term_to_binary", &local, etf.OK, []etf.Atom{"local"}))
	opaque, _, err := etf.Decode(local)
	must(t, err)

	held := []etf.Term{integer(524_280), fun(255), etf.Record{Flags: 1}, etf.Pid{}, opaque}
	beyond := []etf.Term{
		integer(524_281), fun(256), etf.Record{Flags: 2},
		etf.Map{{Key: etf.A("a", 1, "b", 2), Value: 1}, {Key: etf.A("b", 2, "a", 1), Value: 2}},
	}
	terms := slices.Concat(held, beyond)
	n.Handle("edge", "term", 1, func(_ context.Context, _ node.Caller, args []etf.Term) (etf.Term, error) {
		i, _ := etf.AsInt(args[0])
		return terms[i], nil
	})

	for i := range terms {
		want := "ok"
		if i >= len(held) {
			want = "unencodable"
		}
		otp.Expect(t, fmt.Sprintf("try erpc:call(go@localhost, edge, term, [%d]) of _ -> ok catch error:{exception, Why, _} -> Why; error:Why -> Why end.", i), want)
	}
}
