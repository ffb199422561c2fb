package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"sigs.k8s.io/yaml"
)

// command runs a program that scripts/deps.sh installs into a folder of its cache, or one on the PATH.
func command(t *testing.T, folder, name string, args ...string) *exec.Cmd {
	t.Helper()
	cache := os.Getenv("FJORD_CACHE")
	if cache == "" {
		cache = filepath.Join(os.Getenv("HOME"), ".cache", "fjord")
	}
	path, err := exec.LookPath(filepath.Join(cache, "tools", folder, name))
	if err != nil {
		path, err = exec.LookPath(name)
	}
	if err != nil && os.Getenv("CI") == "true" {
		t.Fatalf("%s is missing: run make deps", name)
	}
	if err != nil {
		t.Skipf("%s is missing: run make deps", name)
	}
	cmd := exec.Command(path, args...)
	cmd.Env = []string{"HOME=" + t.TempDir()} // without the user's Kubernetes context
	return cmd
}

func helm(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	return command(t, "helm/bin", "helm", args...)
}

// promtool fails the test with the program's output if that fails.
func promtool(t *testing.T, args ...string) {
	t.Helper()
	if out, err := command(t, "prometheus/usr/bin", "promtool", args...).CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}

// yamlFile writes a value to a temporary file, and returns its path.
func yamlFile(t *testing.T, value any) string {
	t.Helper()
	text, err := yaml.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return write(t, filepath.Join(t.TempDir(), "file.yaml"), text)
}

func write(t *testing.T, path string, text []byte) string {
	t.Helper()
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func read(t *testing.T, path string) []byte {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return text
}
