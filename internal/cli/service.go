package cli

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/base/textfile"
	"github.com/fjord-media/fjord/internal/config"
)

const (
	// applyServiceSettings is right whether or not the service runs. `enable --now` would leave a running one as it is.
	applyServiceSettings = "systemctl enable fjord && systemctl restart fjord"

	// startDirectoryVariable is set by fjord.service, whose ExecStartPost waits for the files of reportStart.
	startDirectoryVariable = "FJORD_START_DIRECTORY"
)

// reportStart tells the unit that the server is starting. The result tells it that the server listens.
// Without either file, the unit asks `fjord health`, so an error here needs no handling.
func reportStart(c call) (started func()) {
	directory, _ := c.sys.LookupEnv(startDirectoryVariable)
	if directory == "" {
		return nil
	}

	starting := filepath.Join(directory, "starting")
	_ = os.WriteFile(starting, nil, 0o600)
	return func() {
		if durable.Rename(starting, filepath.Join(directory, "listening")) != nil {
			_ = os.Remove(starting)
		}
	}
}

// serviceAdvice explains why no server matches cfg, if that has the settings of the systemd service. Otherwise it returns "".
func serviceAdvice(cfg config.Config) string {
	data, err := textfile.Read(installedEnvFile)
	if err != nil {
		return ""
	}
	service, err := loadEnvFile(config.OS(), data)
	if err != nil || serverURL(service) != serverURL(cfg) || service.ServerAPIToken != cfg.ServerAPIToken {
		return ""
	}

	ctx, cancel := context.WithTimeout(context.Background(), toolTimeout)
	defer cancel()
	state, _ := exec.CommandContext(ctx, "systemctl", "is-active", "fjord").Output() // it fails for every other state
	switch strings.TrimSpace(string(state)) {
	case "active":
		return "The service runs with other settings than those in " + installedEnvFile + ". If you have changed them, run `systemctl restart fjord`."
	case "inactive", "failed", "activating", "deactivating":
		return "The service is not running: see `journalctl -u fjord`."
	}
	return ""
}
