package diagnostics

import (
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/wire/mediaload"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

func TestSmallBuffers(t *testing.T) {
	const stock, large = 212_992, 4 << 20
	for sizes, want := range map[[2]int]string{
		{stock, stock}: "`sysctl -w net.core.rmem_max=4194304 net.core.wmem_max=4194304`",
		{large, stock}: "`sysctl -w net.core.wmem_max=4194304`",
		{stock, large}: "`sysctl -w net.core.rmem_max=4194304`",
		{large, large}: "",
		{0, 0}:         "",
	} {
		found := smallBuffers("n1@host", mediaload.Counters{ReceiveBuffer: sizes[0], SendBuffer: sizes[1]})
		if len(found) != min(len(want), 1) {
			t.Fatalf("%v: %+v", sizes, found)
		}
		for _, p := range found {
			if p.Severity != overview.SeverityWarning || !strings.Contains(p.Text, "n1@host") || !strings.Contains(p.Text, "208 KiB") || !strings.Contains(p.Fix, want) {
				t.Errorf("%v: %+v", sizes, p)
			}
		}
	}
}
