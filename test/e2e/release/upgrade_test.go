//go:build e2e

package release

import (
	"net/http"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestUpgradeKeepsTheFileOfInit upgrades a server that the last release's fjord init has set up, and changes no line.
func TestUpgradeKeepsTheFileOfInit(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	m := s.addMachine("192.0.2.1")
	s.serve(m)

	m.download(releasedPackage(t))
	m.run("dpkg -i fjord_*.deb")
	s.initialize(m, "fjord init "+domain)
	m.waitReady()

	weekly := s.issueEncoder(m, "weekly")
	s.request(m, http.MethodPost, "/room", `{"roomId":"transient"}`, nil)
	const describeFile = "sha256sum " + settingsPath + "; stat -c '%a %U %G' " + settingsPath
	file := m.run(describeFile)

	// Without --force-confold, dpkg fails if it must ask which file to keep.
	m.download(debianPackage(t, testkit.Root(t), testkit.Binary(t), "1"))
	m.run("dpkg -i fjord_*.deb </dev/null", restartService, "cmp /usr/bin/fjord /proc/$(systemctl show --value -p MainPID fjord)/exe")
	m.waitReady()

	m.prints(describeFile, file)
	s.request(m, http.MethodGet, "/room/transient", "", nil)
	s.listen(weekly, m, m, nil)
	if s.Issued() != 1 {
		t.Errorf("the CA has issued %d certificates", s.Issued())
	}

	m.await("fjord check --strict")

	m.run("systemctl stop fjord", "umount /var/lib/fjord", "dpkg -P fjord 2>&1", "[ ! -e /etc/fjord ]")
}
