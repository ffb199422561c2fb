//go:build e2e

package image

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// addBusybox gives an engine of one test this machine's programs under that name, because the tests fetch no image.
func addBusybox(t *testing.T, d *testkit.Docker) {
	t.Helper()
	const programs = "/bin/sh /bin/mv /bin/mkdir /bin/cat /bin/date"
	image := derive(t, d, "shell", "scratch", `cp -L --parents `+programs+` $(ldd `+programs+` | grep -o '/[^ ]*\.so[^ ]*' | sort -u) .`)
	d.Run("tag", image, "busybox")
}

// changeRoomsAround leaves a backup that has the room "weekly", and a server that has only "later".
func changeRoomsAround(t *testing.T, s *dockerServer, fjord, backup string) {
	t.Helper()
	s.shell(t, fjord+` api POST /room '{"roomId":"weekly","persistent":true}'`)
	s.shell(t, backup)
	expectPrivate(t, s.Dir, "fjord-backup.db")

	s.shell(t, fjord+" api DELETE /room/weekly")
	s.shell(t, fjord+` api POST /room '{"roomId":"later","persistent":true}'`)
}

func expectRestored(t *testing.T, s *dockerServer, fjord string) {
	t.Helper()
	s.shell(t, fjord+" api GET /room/weekly")

	rooms := s.shell(t, fjord+" api GET /room")
	if strings.Contains(rooms, `"later"`) {
		t.Errorf("%s still has the state from after the backup: %s", fjord, rooms)
	}
}

// restoreWithCompose follows the manual on a server that runs, and then on one without a volume.
func restoreWithCompose(t *testing.T, s *dockerServer) {
	const (
		compose = "docker compose -f production.yaml "
		fjord   = "docker exec $(docker ps --quiet) fjord"
	)
	commands := testkit.Doc(t, "docs/operate/state.md", "With Docker", 2)
	backup, restore := commands[0], commands[1]
	addBusybox(t, s.engine)

	out, err := s.engine.Shell(s.Dir, restore)
	if err == nil || s.inspect(t, "{{.State.Running}}") != "true" {
		t.Fatalf("a restore without a copy: %v\n%s", err, out)
	}

	changeRoomsAround(t, s, fjord, backup)
	s.shell(t, restore)
	expectRestored(t, s, fjord)

	// A backup that fails must leave the last copy for the next restore.
	s.shell(t, compose+"down --volumes")
	out, err = s.engine.Shell(s.Dir, backup)
	if err == nil {
		t.Fatalf("a backup without a server has succeeded: %s", out)
	}

	s.shell(t, restore)
	expectRestored(t, s, fjord)
}

// kubernetesOnDocker stands in for the manual's kubectl and helm. Each pod is a container with the chart's
// read-only root, and each claim is a volume.
const kubernetesOnDocker = `
helm() {
  for pod in fjord-0 fjord-1 fjord-2; do
    docker run --detach --name $pod --hostname $pod --network pods --read-only --volume files-$pod:/app \
      --env FJ_SERVER_API_TOKEN=the-token-of-this-test --env FJ_CLUSTER_SECRET=0f86d081884c7d659a2feaa0c55ad015 --env FJ_ROOM_ROUTING=spanning \
      --env FJ_DIST_ENABLED=true --env FJ_DIST_NODE_NAME=fjord@$pod --env 'FJ_DIST_NODES=fjord@fjord-0 fjord@fjord-1 fjord@fjord-2' \
      fjord || return
  done
}

kubectl() {
  case $1 in
  exec) pod=$2; shift 3; docker exec $pod "$@" ;;
  delete) docker stop fjord-0 fjord-1 fjord-2 && docker rm fjord-0 fjord-1 fjord-2 ;;
  run)
    pod=$2
    while [ "$1" != -- ]; do
      case $1 in
      --stdin) input=--interactive ;;
      --image=*) image=${1#*=} ;;
      --overrides=*) overrides=${1#*=} ;;
      esac
      shift
    done
    shift
    flags=$(echo "$overrides" | jq -er --arg pod $pod '.spec | (.containers[] | select(.name == $pod) | .volumeMounts[0]) as $mount
      | (.volumes[] | select(.name == $mount.name) | .persistentVolumeClaim.claimName) as $claim
      | "--user \(.securityContext.runAsUser):\(.securityContext.runAsGroup) --volume \($claim):\($mount.mountPath)"') &&
      docker run --rm $input $flags $image "$@" ;;
  *) return 1 ;;
  esac
}
`

// TestRestoreOfPods follows the manual for Kubernetes. A pod that kept its state would delete the restored room again.
func TestRestoreOfPods(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "jq")
	commands := testkit.Doc(t, "docs/operate/state.md", "On Kubernetes", 2)
	backup, restore := kubernetesOnDocker+commands[0], kubernetesOnDocker+commands[1]

	host := testkit.NewLab(t).AddHost("192.0.2.1/24")
	s := &dockerServer{Dir: t.TempDir(), engine: testkit.StartDockerOn(t, host, host.Addr())}
	s.shell(t, "docker build --target prebuilt --tag fjord "+prebuilt(t))
	addBusybox(t, s.engine)
	s.engine.Run("network", "create", "pods")
	removeContainersAtEnd(t, s.engine)

	pods := []string{"fjord-0", "fjord-1", "fjord-2"}
	waitReady := func() {
		for _, pod := range pods {
			testkit.Within(t, 30*time.Second, pod+" is ready and connected", func() bool {
				out, _ := s.engine.Try("", "exec", pod, "fjord", "check")
				return strings.Contains(out, ": ready;") && strings.Contains(out, "3 members")
			})
		}
	}

	s.shell(t, kubernetesOnDocker+"helm")
	waitReady()
	changeRoomsAround(t, s, "docker exec fjord-1 fjord", backup)

	s.shell(t, restore)
	waitReady()
	for _, pod := range pods {
		expectRestored(t, s, "docker exec "+pod+" fjord")
	}
}

// expectPrivate checks a file that has secrets.
func expectPrivate(t *testing.T, dir, name string) {
	t.Helper()
	info, err := os.Stat(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	if info.Mode().Perm() != 0o600 {
		t.Errorf("%s has the mode %v", name, info.Mode())
	}
}
