package server

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/testkit"
)

// user starts servers from working directories, with one folder for its state.
type user struct {
	t    *testing.T
	home string
}

// start leaves a state file as a server does, and returns the folder that it has chosen.
func (u user) start(directory, token string) string {
	u.t.Helper()
	sys := config.Env(map[string]string{"STATE_DIRECTORY": u.home, "FJ_SERVER_API_TOKEN": token})
	disk := config.OS()
	sys.ReadFile, sys.ReadDir, sys.IsDir = disk.ReadFile, disk.ReadDir, disk.IsDir
	sys.Getwd = func() (string, error) { return directory, nil }
	cfg, _, err := config.Load(sys, nil)
	if err != nil {
		u.t.Fatal(err)
	}

	if err := noteFolder(cfg, leaveState(u.t, cfg.ResourcesBasePath)); err != nil {
		u.t.Fatal(err)
	}
	return cfg.ResourcesBasePath
}

func leaveState(t *testing.T, folder string) (isNew bool) {
	t.Helper()
	file := filepath.Join(folder, "state", "standalone_8080.db")
	_, missing := os.Stat(file)
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return missing != nil
}

func (u user) expect(directory, token, parent string) {
	u.t.Helper()
	if got, want := u.start(directory, token), filepath.Join(parent, "fishjam_resources"); got != want {
		u.t.Errorf("a start in %s uses %s, want %s", directory, got, want)
	}
}

const ownToken = "9f2c41d07be3a856"

func TestFolderOfAWorkingDirectoryIsFoundFromAnother(t *testing.T) {
	u, first, other := user{t, filepath.Join(t.TempDir(), "fjord")}, t.TempDir(), t.TempDir()
	leaveState(t, filepath.Join(first, "fishjam_resources"))

	u.expect(first, ownToken, first)
	u.expect(other, ownToken, first)

	if err := os.Rename(filepath.Join(first, "fishjam_resources"), filepath.Join(u.home, "fishjam_resources")); err != nil {
		t.Fatal(err)
	}
	u.expect(other, ownToken, u.home)
}

func TestTrialHidesNoState(t *testing.T) {
	u, directory := user{t, t.TempDir()}, t.TempDir()
	u.expect(directory, ownToken, u.home)
	u.expect(directory, "development", directory)
	u.expect(directory, ownToken, u.home)
}

func TestTrialBecomesARealServer(t *testing.T) {
	u, directory := user{t, t.TempDir()}, t.TempDir()
	u.expect(directory, "development", directory)
	u.expect(directory, ownToken, directory)

	// The folder is now that of a real server, also after another trial in it.
	u.expect(directory, "development", directory)
	if _, err := os.Stat(filepath.Join(directory, "fishjam_resources", config.TrialMarker)); err == nil {
		t.Error("the folder still counts as a trial's")
	}
}

func TestFormatFolder1(t *testing.T) {
	sample := filepath.Join(testkit.Root(t), "testdata", "formats", "folder-1")
	sys := config.Env(map[string]string{"STATE_DIRECTORY": "/var/lib/fjord", "FJ_SERVER_API_TOKEN": ownToken})
	sys.Getwd = func() (string, error) { return "/root", nil }
	sys.IsDir = func(path string) bool { return config.OS().IsDir(filepath.Join(sample, path)) }
	sys.ReadFile = func(path string) ([]byte, error) { return os.ReadFile(filepath.Join(sample, path)) }
	sys.ReadDir = func(path string) ([]os.DirEntry, error) { return os.ReadDir(filepath.Join(sample, path)) }

	cfg, _, err := config.Load(sys, nil)
	if err != nil || cfg.ResourcesBasePath != "/srv/fishjam_resources" {
		t.Errorf("%s, %v", cfg.ResourcesBasePath, err)
	}
}
