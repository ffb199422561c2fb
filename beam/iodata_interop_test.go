//go:build interop

package beam

import (
	"context"
	"fmt"
	"testing"
)

// describing handles a request of one type, and replies with its Go type and value.
func describing[Q any]() Handler {
	return OnCall(func(_ context.Context, q Q) (string, error) { return fmt.Sprintf("%T %v", q, q), nil })
}

func echoing[Q any]() Handler {
	return OnCall(func(_ context.Context, q Q) (Q, error) { return q, nil })
}

// iodata is read as OTP flattens it.
func (s *shop) iodata(t *testing.T) {
	type document struct {
		Body  []byte
		Title string
	}
	s.serve(t, "Bytes", echoing[[]byte]())
	s.serve(t, "Text", echoing[string]())
	s.serve(t, "Documents", echoing[document]())

	for _, data := range []string{
		`[]`, `[[], [[]], ""]`, `["Zo", "ë"]`, `["Zo", 235]`, `["a" | "b"]`, `[?a, ?b | "c"]`, `[["a", [?b, ~c"cd" | "e"]], [] | "f"]`,
		`Enum.reduce(1..100, [], &[&2 | Integer.to_string(&1)])`, `List.duplicate([String.duplicate("é", 500), ?,], 200)`,
	} {
		s.expect(t, `data = `+data+`
			{bytes, text} = {IO.iodata_to_binary(data), IO.chardata_to_string(data)}
			call = &GenServer.call({&1, :go@localhost}, &2, :infinity)
			got = [call.(Bytes, data), call.(Text, data), call.(Documents, %{body: data, title: data})]
			got === [ok: bytes, ok: text, ok: %{body: bytes, title: text}] || got`, "true")
	}
	s.expect(t, `GenServer.call({Text, :go@localhost}, ["5 ", [0x20AC]], :infinity)`, `{:ok, "5 €"}`)

	for service, requests := range map[string][]string{
		"Bytes": {`["a", 256]`, `["a", -1]`, `["a", :b]`, `["a", nil]`, `["a" | 98]`, `["a", 1.5]`, `["a", <<1::3>>]`, `["a", {"b"}]`},
		"Text":  {`["a", 0xD800]`, `["a", 0x110000]`, `["a", -1]`, `["a", :b]`, `["a", nil]`, `["a" | 98]`, `["a", <<1::3>>]`},
	} {
		for _, request := range requests {
			s.expect(t, fmt.Sprintf(`with {:error, {why, _}} <- GenServer.call({%s, :go@localhost}, %s, :infinity), do: why`, service, request), ":bad_request")
		}
	}
}

// iodataHandlers get a list only if no handler takes it as it is.
func (s *shop) iodataHandlers(t *testing.T) {
	type one struct{ Names string }
	type many struct{ Names []string }
	s.serve(t, "TextFirst", describing[string](), describing[one](), describing[[]string](), describing[many]())
	s.serve(t, "BytesFirst", describing[[]byte](), describing[[][]int](), describing[[]string]())

	for _, c := range []struct{ service, request, want string }{
		{"TextFirst", `["a", "b"]`, "[]string [a b]"},
		{"TextFirst", `%{names: ["a", "b"]}`, "beam.many {[a b]}"},
		{"TextFirst", `~c"ab"`, "string ab"},
		{"TextFirst", `["a", ["b"] | "c"]`, "string abc"},
		{"TextFirst", `%{names: ["a" | "b"]}`, "beam.one {ab}"},
		{"BytesFirst", `["a", "b"]`, "[]string [a b]"},
		{"BytesFirst", `[[1], [2]]`, "[][]int [[1] [2]]"},
		{"BytesFirst", `[1, 2]`, "[]uint8 [1 2]"},
		{"BytesFirst", `[1, "a"]`, "[]uint8 [1 97]"},
	} {
		s.expect(t, fmt.Sprintf(`GenServer.call({%s, :go@localhost}, %s, :infinity)`, c.service, c.request), fmt.Sprintf("{:ok, %q}", c.want))
	}
}
