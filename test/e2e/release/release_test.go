//go:build e2e

// Package release makes a release for this machine's architecture and tries it
// as its users do: the Debian package in a fresh Debian system, the image on a
// Docker engine.
package release

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// shared is a folder for what several tests need: the release is made once.
var shared string

func TestMain(m *testing.M) {
	var err error
	if shared, err = os.MkdirTemp("", "fjord-release-test-"); err != nil {
		panic(err)
	}
	status := m.Run()
	_ = os.RemoveAll(shared)
	os.Exit(status)
}

// made returns the folder of a release that was made from a clone.
func made(t *testing.T) string {
	t.Helper()
	out, clone := filepath.Join(shared, "dist"), filepath.Join(shared, "clone")
	if _, err := os.Stat(out); err == nil {
		return out
	}
	command(t, "", "git", "clone", "--quiet", testkit.Root(t), clone)
	testkit.MakeRelease(t, clone, out)
	return out
}

// TestSameBytes makes the release again, from a source archive in another folder.
//
//fjord:soak makes a second release
func TestSameBytes(t *testing.T) {
	first, archive, again := made(t), t.TempDir(), filepath.Join(t.TempDir(), "dist")
	command(t, filepath.Join(shared, "clone"), "sh", "-c", `git archive HEAD | tar -x -C "$0"`, archive)
	testkit.MakeRelease(t, archive, again)
	if got, want := sums(t, again), sums(t, first); got != want || strings.Count(want, "\n") != 6 {
		t.Errorf("a clone gives\n%sa source archive\n%s", want, got)
	}
	command(t, first, "sha256sum", "--check", "--quiet", "SHA256SUMS")
}

func sums(t *testing.T, dir string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "SHA256SUMS"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// only is the one file of the release that matches a pattern.
func only(t *testing.T, pattern string) string {
	t.Helper()
	list, err := filepath.Glob(filepath.Join(made(t), pattern))
	if err != nil || len(list) != 1 {
		t.Fatalf("the release has no %s, or several: %v %v", pattern, list, err)
	}
	return list[0]
}

// TestPackage installs the package, runs what the manual shows, upgrades,
// removes and purges.
func TestPackage(t *testing.T) {
	d := newDebian(t)
	before := d.files(t)
	command(t, "", "cp", only(t, "*.deb"), filepath.Join(d.root, "fjord.deb"))
	d.run(t, "dpkg -i /fjord.deb")

	if out := d.run(t, "fjord version"); !strings.HasPrefix(out, "fjord ") || strings.HasPrefix(out, "fjord dev ") {
		t.Errorf("fjord version: %s", out)
	}
	if out := d.run(t, "stat -c '%a %U %G' /etc/fjord/fjord.env"); out != "640 root fjord\n" {
		t.Errorf("fjord.env has mode and owner %s", out)
	}
	if out := d.run(t, "find /etc/systemd -name 'fjord*'"); out != "" {
		t.Errorf("it would start before it is set up: %s", out)
	}
	if out := d.run(t, "dpkg-deb --field /fjord.deb Recommends"); out != "ca-certificates, ffmpeg\n" {
		t.Errorf("the package suggests %s", out)
	}
	d.run(t, "fjord config")
	// The examples are settings that work together, but for the certificate's files.
	d.run(t, `sed -n '/SSL/d; s/^#\(FJ_\)/\1/p' /etc/fjord/fjord.env >/tmp/all && FJ_SERVER_API_TOKEN=k7Qz9mP2x4Lw8RtB fjord config --env-file /tmp/all && rm /tmp/all`)
	d.run(t, "systemd-analyze verify --man=no fjord.service fjord-epmd.service")
	serve(t, d)

	d.run(t, "systemctl enable fjord 2>&1 && echo FJ_PORT=8081 >>/etc/fjord/fjord.env && dpkg -i /fjord.deb")
	if out := d.run(t, "tail -n 1 /etc/fjord/fjord.env"); out != "FJ_PORT=8081\n" {
		t.Errorf("an upgrade has changed the settings: %s", out)
	}
	d.run(t, "dpkg -r fjord && test -e /etc/fjord/fjord.env && dpkg -P fjord && rm /fjord.deb")
	for name := range d.files(t) {
		if !before[name] {
			t.Errorf("purged, it leaves %s", name)
		}
	}
}

// serve runs the server as its unit does, in development mode.
func serve(t *testing.T, d *debian) {
	t.Helper()
	d.run(t, "install -d -o fjord -g fjord /var/lib/fjord")
	server := testkit.Start(t, testkit.Command{
		Name: "fjord", Path: "chroot", Host: d.host,
		Args: []string{"--userspec=fjord:fjord", d.root, "/bin/sh", "-c", "cd /var/lib/fjord && exec fjord serve"},
	})
	testkit.Within(t, 20*time.Second, "fjord health answers", func() bool {
		_, err := d.host.Try("chroot", d.root, "fjord", "health")
		return err == nil
	})
	const post = `curl -sS -X POST -H "authorization: Bearer development" http://localhost:5002/room`
	if out := d.run(t, post); !strings.Contains(out, `"fishjam_address":"localhost:5002"`) && !strings.Contains(out, `"fishjam_address":"127.0.0.1:5002"`) {
		t.Errorf("POST /room: %s", out)
	}
	d.run(t, "fjord check")
	server.Signal(t, syscall.SIGTERM)
	if code := server.WaitExit(t, 10*time.Second); code != 0 {
		t.Errorf("ended with status %d", code)
	}
}

// TestImage loads the image and compares it with that of the Dockerfile.
func TestImage(t *testing.T) {
	d := testkit.StartDocker(t)
	out := d.Run("load", "--input", only(t, "*_image.tar"))
	_, name, _ := strings.Cut(strings.TrimSpace(out), "Loaded image: ")
	t.Cleanup(func() { d.Run("rmi", "--force", name) })
	if out := d.Run("run", "--rm", "--entrypoint", "fjord", name, "version"); !strings.HasPrefix(out, "fjord ") || strings.HasPrefix(out, "fjord dev ") {
		t.Errorf("fjord version: %s", out)
	}
	root, from := testkit.Root(t), t.TempDir()
	command(t, root, "cp", "-r", "Dockerfile", "LICENSE", "compose", from)
	built := name + "-dockerfile"
	if out, err := d.Try(from, "build", "--target", "prebuilt", "--tag", built, "."); err != nil {
		t.Fatalf("docker build: %v\n%s", err, out)
	}
	t.Cleanup(func() { d.Run("rmi", "--force", built) })
	const settings = "{{json .Config.User}} {{json .Config.WorkingDir}} {{json .Config.Entrypoint}} {{json .Config.Cmd}} {{json .Config.Healthcheck}} {{json .Config.ExposedPorts}}"
	if got, want := d.Run("inspect", "--format", settings, name), d.Run("inspect", "--format", settings, built); got != want {
		t.Errorf("the image has %sthat of the Dockerfile %s", got, want)
	}
	const env = `{{join .Config.Env "\n"}}`
	if got, want := d.Run("inspect", "--format", env, name), strings.TrimSpace(d.Run("inspect", "--format", env, built)); !strings.HasPrefix(got, want) {
		t.Errorf("the image sets\n%sthat of the Dockerfile\n%s", got, want)
	}
}

// The browser suite runs these packages; here they install as released, without a registry.
func TestNPMPackages(t *testing.T) {
	project := t.TempDir()
	command(t, project, "npm", "install", "--prefix", ".", "--offline", "--legacy-peer-deps", "--no-audit", only(t, "fjord-media-client-*.tgz"), only(t, "fjord-media-react-*.tgz"))
	got := command(t, project, "node", "--input-type=module", "-e", `
		import { readFileSync } from "node:fs";
		import { FishjamClient } from "@fjord-media/client";
		const [client, react] = ["client", "react"].map((name) => JSON.parse(readFileSync("node_modules/@fjord-media/" + name + "/package.json")));
		console.log(new FishjamClient().status, client.version !== "0.0.0", react.peerDependencies[client.name] === client.version);`)
	if strings.TrimSpace(got) != "new true true" {
		t.Error(got)
	}
}
