//go:build e2e

package components

import (
	"os/exec"
	"strconv"
	"strings"
	"testing"
)

// erlang has Erlang read a raw recording. It returns how many packets there are, each of
// which must be one as Membrane has them.
func erlang(t *testing.T, file string) int {
	t.Helper()
	const program = `
		{ok, <<"MSR", 1, Rest/binary>>} = file:read_file(hd(init:get_plain_arguments())),
		Read = fun Read(<<>>, N) -> N;
			Read(<<"TERM", Size:32, Text:Size/binary, More/binary>>, N) ->
				case binary_to_term(Text) of
					{caps, #{'__struct__' := 'Elixir.Membrane.RTP'}} when N =:= 0 -> Read(More, 0);
					{buffer, #{'__struct__' := 'Elixir.Membrane.Buffer', payload := P, pts := nil, dts := nil,
						metadata := #{is_keyframe := _, timestamp := _, rtp := #{sequence_number := S, ssrc := _, timestamp := _, marker := _,
							payload_type := _, csrcs := [], extensions := [], padding_size := 0, total_header_size := _}}}}
						when is_binary(P), S < 65536 -> Read(More, N + 1)
				end
			end,
		io:format("~b", [Read(Rest, 0)]), halt().`
	out, err := exec.Command("erl", "-noinput", "-boot", "start_clean", "-eval", program, "-extra", file).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	n, err := strconv.Atoi(strings.TrimSpace(string(out)))
	if err != nil {
		t.Fatalf("%s: %s", file, out)
	}
	return n
}
