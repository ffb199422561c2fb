//go:build e2e

package image

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestWayBack follows the upgrade notes from this build's image back to one of 0.4.0.
func TestWayBack(t *testing.T) {
	commands := testkit.Doc(t, "docs/operate/upgrade-notes.md", "Back to 0.4.0", 2)
	binary, ok := testkit.ReleaseBinary(t, "24202af3")
	if !ok {
		t.Skip("the clone lacks release 0.4.0")
	}
	d := testkit.StartDocker(t)
	current := build(t, d)
	older := derive(t, d, "older", current, "cp "+binary+" fjord")
	// The tests fetch no image, so this machine's sh and mv take the place of busybox.
	shell := derive(t, d, "shell", "scratch", `cp -L --parents /bin/sh /bin/mv $(ldd /bin/sh /bin/mv | grep -o '/[^ ]*\.so[^ ]*' | sort -u) .`)

	for platform, mount := range map[string]string{"docker": "/app/fishjam_resources", "kubernetes": "/app"} {
		name := fmt.Sprintf("fjord-back-%s-%d", platform, os.Getpid()) // of the container and of its volume
		t.Cleanup(func() { d.Run("rm", "--force", name); d.Run("volume", "rm", name) })
		start := func(image string) {
			_, _ = d.Try("", "rm", name) // there is none at first
			d.Run("run", "--detach", "--name", name, "--volume", name+":"+mount, "--publish", "127.0.0.1::8080", "--env", "FJ_SERVER_API_TOKEN="+testkit.Token, image)
		}
		serves := func(image, method, path, body string, want int) {
			t.Helper()
			start(image)
			f := testkit.Reach("http://" + strings.TrimSpace(d.Run("port", name, "8080")))
			testkit.Within(t, 20*time.Second, image+" is ready", f.Ready)
			if status, text, err := f.Do(method, path, body); status != want {
				t.Fatalf("%s, %s: %d %s %v", platform, image, status, text, err)
			}
			d.Run("stop", name)
		}
		serves(older, http.MethodPost, "/room", `{"roomId":"weekly","persistent":true}`, http.StatusCreated)
		serves(current, http.MethodGet, "/room/weekly", "", http.StatusOK)
		start(older)
		if d.Run("wait", name); !strings.Contains(d.Run("logs", name), "it has version 3") {
			t.Fatalf("%s: %s", platform, d.Run("logs", name))
		}
		if platform == "docker" {
			line := strings.NewReplacer("from fjord", "from "+name, "busybox", shell).Replace(commands[0])
			d.Run(arguments(t, line)...)
		} else {
			d.Run(runOfPod(t, arguments(t, commands[1]), name, shell)...)
		}
		serves(older, http.MethodGet, "/room/weekly", "", http.StatusOK)
	}
}

// derive builds an image with the files that a script puts into an empty folder.
func derive(t *testing.T, d *testkit.Docker, kind, from, script string) string {
	t.Helper()
	dir, name := t.TempDir(), fmt.Sprintf("fjord-%s:%d", kind, os.Getpid())
	output(t, dir, `mkdir root && (cd root && `+script+`) && printf 'FROM `+from+`\nCOPY root /\n' > Dockerfile`)
	if out, err := d.Try(dir, "build", "--tag", name, "."); err != nil {
		t.Fatalf("docker build: %v\n%s", err, out)
	}
	t.Cleanup(func() { d.Run("rmi", "--force", name) })
	return name
}

// runOfPod returns the arguments with which Docker runs the pod of a kubectl run on a volume.
func runOfPod(t *testing.T, args []string, volume, image string) []string {
	t.Helper()
	var pod struct {
		Spec struct {
			SecurityContext struct{ RunAsUser, RunAsGroup int }
			Containers      []struct{ VolumeMounts []struct{ MountPath string } }
		}
	}
	for _, arg := range args {
		overrides, found := strings.CutPrefix(arg, "--overrides=")
		if found && json.Unmarshal([]byte(overrides), &pod) != nil {
			t.Fatalf("not a pod: %s", overrides)
		}
	}
	if len(pod.Spec.Containers) != 1 || len(pod.Spec.Containers[0].VolumeMounts) != 1 {
		t.Fatalf("the pod has no volume: %q", args)
	}
	user, mount := pod.Spec.SecurityContext, pod.Spec.Containers[0].VolumeMounts[0].MountPath
	return slices.Concat([]string{"run", "--rm", "--user", fmt.Sprint(user.RunAsUser, ":", user.RunAsGroup), "--volume", volume + ":" + mount, image}, args[slices.Index(args, "--")+1:])
}

// arguments are those that a shell gives to the program of a command.
func arguments(t *testing.T, command string) []string {
	t.Helper()
	return strings.Split(strings.TrimSuffix(output(t, "", `printf '%s\0' `+command), "\x00"), "\x00")[1:]
}

func output(t *testing.T, dir, script string) string {
	t.Helper()
	var problems strings.Builder
	cmd := exec.CommandContext(t.Context(), "sh", "-c", script)
	cmd.Dir, cmd.Stderr = dir, &problems
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, &problems)
	}
	return string(out)
}
