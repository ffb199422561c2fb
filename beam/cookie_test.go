package beam

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/mapper"
	"github.com/fjord-media/fjord/internal/testkit/powerloss"
	"github.com/fjord-media/fjord/node"
)

func TestNewCookieSurvivesAPowerLoss(t *testing.T) {
	disk := powerloss.New(t)
	cookie, err := newCookie(filepath.Join(disk.Root, cookieFile))
	left := powerloss.Files(t, disk.Synced())
	if err != nil || len(left) != 1 || left[cookieFile] != cookie {
		t.Errorf("the cookie is %q, and the disk has %q: %v", cookie, left, err)
	}
}

func TestCookieWithALineBreakIsRefused(t *testing.T) {
	for _, cookie := range []string{"hunter2\n", "hunter2\r\n", "hunter2\r", "hunter2\nmore"} {
		_, err := Start(t.Context(), Options{Name: "a@localhost", Cookie: cookie, EPMDPort: int(mapper.Start(t).Port()), EPMD: node.EPMDExternal})
		if err == nil || !strings.Contains(err.Error(), "Cookie has a line break") || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v", cookie, err)
		}
	}
}

// Nodes whose cookie had a line break can be restarted one at a time.
func TestOldCookieMayHaveALineBreak(t *testing.T) {
	n, err := Start(t.Context(), Options{
		Name: "a@localhost", Cookie: "secret", OldCookie: "secret\n", EPMDPort: int(mapper.Start(t).Port()), EPMD: node.EPMDExternal,
	})
	must(t, err)
	must(t, n.Stop(t.Context()))
}
