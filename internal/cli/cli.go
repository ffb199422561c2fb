package cli

import (
	"io"
	"log/slog"
	"os"

	urfave "github.com/urfave/cli/v3"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/config"
)

// Exit statuses.
const (
	exitOK      = 0
	exitFailure = 1
	exitUsage   = 2
)

// call is one invocation of the program.
type call struct {
	args     []string // the positional arguments of the subcommand
	settings []string // its flags that override variables
	envFiles []string // its --env-file flags
	root     *urfave.Command
	stdin    io.Reader
	stdout   io.Writer
	stderr   io.Writer
	sys      config.System
	getenv   func(string) string
	setenv   func(name, value string) error
	version  string

	installed string // the default of --env-file; "": none
}

// Main runs the command that argv names and returns its exit status.
func Main(argv []string, version string) int {
	defer run.Supervise(&run.Process{Log: slog.Default(), Exit: func() { os.Exit(exitFailure) }})()
	return dispatch(argv, call{
		stdin: os.Stdin, stdout: os.Stdout, stderr: os.Stderr, sys: config.OS(), getenv: os.Getenv, setenv: os.Setenv, version: version, installed: installedEnvFile,
	})
}
