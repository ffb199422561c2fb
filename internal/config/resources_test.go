package config

import (
	"io/fs"
	"slices"
	"testing"
	"testing/fstest"
)

func TestPlaceOfState(t *testing.T) {
	const local, service = "/work/fishjam_resources", "/var/lib/fjord/fishjam_resources"
	const jellyfish, own = "/work/jellyfish_resources", "/state/standalone_8080.db"
	for name, c := range map[string]struct {
		env     env
		root    bool
		folders []string
		files   []string
		want    string
		warns   bool
	}{
		"root":                    {env: withDomain(env{"HOME": "/root", "XDG_STATE_HOME": "/home/a/state"}), root: true, want: service},
		"the unit":                {env: withDomain(env{"STATE_DIRECTORY": "/var/lib/fjord:/var/lib/more"}), want: service},
		"the unit's user":         {env: withDomain(env{"HOME": "/var/lib/fjord/"}), want: service},
		"a user":                  {env: withDomain(env{"HOME": "/home/a", "XDG_STATE_HOME": "relative"}), folders: []string{"/home/a"}, want: "/home/a/.local/state/fjord/fishjam_resources"},
		"a user with XDG":         {env: withDomain(env{"XDG_STATE_HOME": "/state"}), want: "/state/fjord/fishjam_resources"},
		"a user without a home":   {env: withDomain(env{"HOME": "/nonexistent"}), want: local},
		"an earlier release's":    {env: withDomain(nil), root: true, folders: []string{local}, want: local},
		"both":                    {env: withDomain(nil), root: true, folders: []string{local, service}, want: local, warns: true},
		"both are the same":       {env: withDomain(env{"STATE_DIRECTORY": "/work"}), folders: []string{local}, want: local},
		"the image's own setting": {env: withDomain(env{"FJ_RESOURCES_BASE_PATH": "./fishjam_resources"}), root: true, want: local},
		"only a token":            {env: realServer(nil), root: true, want: service},
		"development mode":        {env: env{"STATE_DIRECTORY": "/var/lib/fjord"}, root: true, want: local},
		"a trial":                 {env: env{"FJ_SERVER_API_TOKEN": "development"}, root: true, want: local},
		"a trial with a domain":   {env: withDomain(env{"FJ_SERVER_API_TOKEN": "development"}), root: true, want: service},
		"the image":               {env: realServer(env{"FJORD_DEFAULT_RESOURCES_BASE_PATH": "./fishjam_resources"}), root: true, want: local},
		"state in both": {
			env: realServer(nil), root: true, folders: []string{local, service}, files: []string{local + own, service + own}, want: local, warns: true,
		},
		"a trial's is left over": {
			env: realServer(nil), root: true, folders: []string{local, service}, files: []string{local + "/state/standalone_5002.db", service + own}, want: service,
		},
		"Jellyfish's": {env: env{"JF_SERVER_API_TOKEN": "9f2c"}, root: true, folders: []string{jellyfish, local}, want: jellyfish},
		"Jellyfish's in the image": {
			env: env{"JF_PORT": "4001", "FJORD_DEFAULT_RESOURCES_BASE_PATH": "./fishjam_resources"}, folders: []string{jellyfish, local}, want: jellyfish,
		},
		"Jellyfish's beside state": {
			env: env{"JF_SERVER_API_TOKEN": "9f2c"}, root: true, folders: []string{jellyfish, local}, files: []string{local + own}, want: local, warns: true,
		},
		"Jellyfish's after the renaming": {
			env: realServer(nil), root: true, folders: []string{jellyfish}, files: []string{jellyfish + own}, want: jellyfish,
		},
		"Jellyfish's beside another server": {
			env: env{"JF_SERVER_API_TOKEN": "9f2c"}, root: true, folders: []string{jellyfish}, files: []string{service + "/state/standalone_443.db"}, want: jellyfish,
		},
		"Jellyfish's beside state of an earlier port": {
			env: env{"JF_PORT": "4001"}, folders: []string{jellyfish, local}, files: []string{local + own}, want: local, warns: true,
		},
		"Jellyfish's beside a choice":   {env: env{"JF_RESOURCES_BASE_PATH": service}, folders: []string{jellyfish}, want: service},
		"Jellyfish's without its names": {env: realServer(nil), root: true, folders: []string{jellyfish}, want: service},
		"Jellyfish's names alone":       {env: env{"JF_SERVER_API_TOKEN": "9f2c"}, root: true, want: service},
	} {
		sys := Env(c.env)
		sys.Getwd = func() (string, error) { return "/work", nil }
		sys.IsRoot = func() bool { return c.root }
		sys.IsDir = func(path string) bool { return slices.Contains(c.folders, path) }
		disk := fstest.MapFS{}
		for _, path := range c.files {
			disk[path[1:]] = &fstest.MapFile{}
		}
		sys.ReadDir = func(path string) ([]fs.DirEntry, error) { return disk.ReadDir(path[1:]) }
		cfg, notes, err := Load(sys, nil)
		if err != nil || cfg.ResourcesBasePath != c.want || cfg.ACME.Used() && cfg.ACME.StoragePath != c.want+"/certificates" {
			t.Errorf("%s: %s and %s, %v", name, cfg.ResourcesBasePath, cfg.ACME.StoragePath, err)
		}
		if slices.ContainsFunc(notes, func(n Note) bool { return n.Variable == "FJ_RESOURCES_BASE_PATH" }) != c.warns {
			t.Errorf("%s: %v", name, notes)
		}
	}
}
