package server

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/config"
)

// noteFolder leaves what lets the next start choose the same resources folder, from any working directory.
// isNew says that this start has created the state file.
func noteFolder(cfg config.Config, isNew bool) error {
	var err error
	marker := filepath.Join(cfg.ResourcesBasePath, config.TrialMarker)
	switch {
	case !cfg.Trial():
		err = durable.Remove(marker)
	case isNew && !cfg.IsSet("FJ_RESOURCES_BASE_PATH"):
		err = durable.WriteFile(marker, nil, 0o644)
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	if cfg.ResourcesNote == "" {
		return err
	}

	return errors.Join(err,
		durable.MkdirAll(filepath.Dir(cfg.ResourcesNote), 0o755),
		durable.WriteFile(cfg.ResourcesNote, []byte(cfg.ResourcesBasePath+"\n"), 0o644))
}
