//go:build e2e

package image

import (
	"strconv"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/acmelab"
)

// dockerCommands are those of the manual's page on Docker.
type dockerCommands struct{ load, tag, init, up, check string }

func dockerGuide(t *testing.T) dockerCommands {
	t.Helper()
	commands := testkit.Doc(t, "docs/start/docker.md", "Start the server", 5)
	return dockerCommands{commands[0], commands[1], commands[2], commands[3], commands[4]}
}

// TestDockerGuide types the manual's commands for one server, from a release's image to a restore, with
// the mistakes that an operator makes on the way.
func TestDockerGuide(t *testing.T) {
	t.Parallel()
	lab := acmelab.New(t, acmelab.Options{})
	client := lab.AddHost("192.0.2.9/24")
	s := newDockerServer(t, lab, "192.0.2.1")
	lab.Point("call.example.com", "192.0.2.1")
	guide := dockerGuide(t)

	// The machine has only a release's file. The suite "release" loads the real one.
	s.shell(t, "docker tag fjord fjord:1.2.3-amd64 && docker save --output fjord_1.2.3_image.tar fjord:1.2.3-amd64 && docker rmi --no-prune fjord fjord:1.2.3-amd64")
	s.shell(t, guide.load)
	s.shell(t, guide.tag)
	advice := s.shell(t, guide.init)
	if !strings.Contains(advice, guide.up) {
		t.Errorf("fjord init advises another command than the manual: %s", advice)
	}

	settings := s.Settings(t) + "FJ_ACME_DIRECTORY=" + acmelab.Directory + "\n"
	s.SaveSettings(t, settings+"FJ_REQUIRE_SIGNED_URL=true\n")
	s.shell(t, guide.up)
	lab.WaitReady(client, "https://call.example.com")

	seconds, err := strconv.Atoi(s.inspect(t, "{{.Config.StopTimeout}}"))
	if err != nil || seconds <= 600 {
		t.Errorf("the server is killed %d s after SIGTERM (%v)", seconds, err)
	}

	t.Run("a misspelt name", func(t *testing.T) {
		out := s.shell(t, guide.check)
		if !strings.Contains(out, "warning: FJ_REQUIRE_SIGNED_URL is not a variable") {
			t.Errorf("%s: %s", guide.check, out)
		}
	})

	t.Run("a misspelt value", func(t *testing.T) {
		const process = "{{.Id}} {{.State.Pid}}"
		before := s.inspect(t, process)
		s.SaveSettings(t, settings+"FJ_COMPONENTS_USED=recording,hls,rtmps\n")
		defer s.SaveSettings(t, settings)

		out, err := s.engine.Shell(s.Dir, guide.up)
		if err == nil || !strings.Contains(out, "FJ_COMPONENTS_USED") {
			t.Errorf("%s: %v\n%s", guide.up, err, out)
		}
		if s.inspect(t, process) != before {
			t.Error("the working server has been replaced")
		}
	})

	t.Run("a start that fails", func(t *testing.T) {
		s.SaveSettings(t, settings+"FJ_IP=192.0.2.1\n") // the machine's address, which the container lacks
		defer s.SaveSettings(t, settings)

		out, err := s.engine.Shell(s.Dir, guide.up)
		if err == nil || s.inspect(t, "{{.State.Health.Status}}") == "healthy" {
			t.Errorf("%s: %v\n%s", guide.up, err, out)
		}
	})

	s.shell(t, guide.up)
	restoreWithCompose(t, s)
}
