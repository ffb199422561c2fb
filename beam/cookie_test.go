package beam

import (
	"path/filepath"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/powerloss"
)

func TestNewCookieSurvivesAPowerLoss(t *testing.T) {
	disk := powerloss.New(t)
	cookie, err := newCookie(filepath.Join(disk.Root, cookieFile))
	left := powerloss.Files(t, disk.Synced())
	if err != nil || len(left) != 1 || left[cookieFile] != cookie {
		t.Errorf("the cookie is %q, and the disk has %q: %v", cookie, left, err)
	}
}
