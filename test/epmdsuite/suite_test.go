//go:build interop

package epmdsuite

import (
	"os/exec"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestEPMDSuite wants 31 ok, 0 failed, 2 skipped. The short form has one case of each kind.
func TestEPMDSuite(t *testing.T) {
	testkit.NeedTools(t, "ct_run", "erlc", "apt-get", "xz")
	args := []string{testkit.Binary(t)}
	if !testkit.Soak() {
		args = append(args, "register_name", "register_name_ipv6", "register_duplicate_name", "long_unicode_name", "get_port_nr",
			"unregister_others_name_1", "name_with_null_inside", "partial_packet", "too_large", "alive_req_too_small_1",
			"returns_valid_populated_extra_with_nulls", "names_stdout", "no_live_killing")
	}
	out, err := exec.Command("./run.sh", args...).CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Errorf("run.sh: %v", err)
	}
}
