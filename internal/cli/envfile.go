package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"slices"
	"strings"

	urfave "github.com/urfave/cli/v3"

	"github.com/fjord-media/fjord/internal/cli/envfile"
	"github.com/fjord-media/fjord/internal/config"
)

const (
	envFileFlagName = "env-file"
	// installedEnvFile is what the systemd unit reads.
	installedEnvFile = "/etc/fjord/fjord.env"
)

// runtimeVariables are read by the Go runtime before main begins.
var runtimeVariables = []string{"GOGC", "GOMEMLIMIT", "GOMAXPROCS"}

func envFileFlag(cmd command) urfave.Flag {
	usage := "read variables from a file with the syntax of systemd's EnvironmentFile"
	if cmd.writesEnvFile {
		usage = "the file to write (default " + installedEnvFile + " if the service is installed, else ./fjord.env)"
	} else if cmd.defaultsToInstalled() {
		usage += " (default " + installedEnvFile + ")"
	} else if cmd.connectsToNode {
		usage += " (default " + installedEnvFile + " for the nodes of its cluster)"
	}
	f := &urfave.StringSliceFlag{Name: envFileFlagName, Usage: usage, TakesFile: true}
	f.SetStringer(func(urfave.Flag) string { return "--" + envFileFlagName + "=<path>\t" + usage })
	return f
}

// cutEnvFiles takes the --env-file flags from the beginning of args.
func cutEnvFiles(args []string) (paths, rest []string) {
	for len(args) > 0 {
		name, path, joined := strings.Cut(args[0], "=")
		switch {
		case name != "--"+envFileFlagName && name != "-"+envFileFlagName, !joined && len(args) == 1:
			return paths, args
		case !joined:
			args = args[1:]
			path = args[0]
		}
		paths = append(paths, path)
		args = args[1:]
	}
	return paths, args
}

// defaultsToInstalled is true of the commands that talk to the local server or describe it.
// The server itself is not among them: a bare fjord must stay a development server.
func (cmd command) defaultsToInstalled() bool {
	return cmd.name == "credentials" || cmd.name == "token" || cmd.name != "serve" && cmd.uses != nil && cmd.uses(config.Variable{Name: "FJ_PORT"})
}

// runWithEnvFiles runs a command after it has added the files' variables to the environment,
// where the libraries find theirs too, such as HTTPS_PROXY.
func runWithEnvFiles(c call, cmd command, paths []string) int {
	if cmd.writesEnvFile {
		c.envFiles = paths
		return cmd.run(c)
	}
	implicit := len(paths) == 0 && c.installed != "" && !namesAnotherServer(c, cmd) &&
		(cmd.defaultsToInstalled() || cmd.connectsToNode && namesInstalledNode(c))
	if implicit {
		paths = []string{c.installed}
	}
	found, err := readEnvFiles(c, paths)
	switch {
	case implicit && errors.Is(err, fs.ErrNotExist):
	case implicit && errors.Is(err, fs.ErrPermission): // the user may mean a development server
		status := cmd.run(c)
		if status == exitFailure || cmd.name == "config" {
			_, _ = fmt.Fprintf(c.stderr, "note: %v. To use the service's settings, run this command with sudo.\n", err)
		}
		return status
	case err != nil:
		_, _ = fmt.Fprintf(c.stderr, "fjord %s: %v\n", cmd.name, err)
		return exitFailure
	case implicit && cmd.name == "config":
		_, _ = fmt.Fprintf(c.stderr, "note: these are the service's settings, from %s\n", c.installed)
	}
	for _, v := range slices.DeleteFunc(found, func(v envfile.Variable) bool { return isSet(c, v.Name) }) {
		_ = c.setenv(v.Name, v.Value) // fails only for what Parse refuses
	}
	c.envFiles = paths
	return cmd.run(c)
}

// namesAnotherServer reports whether the caller has given settings of a server. Mixed with the
// service's, they would describe neither.
func namesAnotherServer(c call, cmd command) bool {
	locates := localAPIVariables()
	if cmd.name == "config" || cmd.name == "token" || cmd.connectsToNode {
		locates = cmd.uses
	}
	return slices.ContainsFunc(config.Variables(), func(v config.Variable) bool {
		flagged := slices.ContainsFunc(c.settings, func(s string) bool { return strings.HasPrefix(s, "--"+v.Flag()+"=") })
		return locates(v) && (flagged || isSet(c, v.Name))
	})
}

// namesInstalledNode reports whether the first argument is a node of the service's cluster. Any other node gets the
// default cookie, on which released scripts rely. A file that the user may not read counts, so that a failure advises sudo.
func namesInstalledNode(c call) bool {
	data, err := c.sys.ReadFile(c.installed)
	if err != nil || len(c.args) == 0 {
		return errors.Is(err, fs.ErrPermission)
	}
	cfg, err := loadEnvFile(c.sys, data)
	return err == nil && isMember(cfg.Dist, c.args[0])
}

// loadEnvFile returns the settings of a server that has only this file's variables.
func loadEnvFile(sys config.System, data []byte) (config.Config, error) {
	file, err := envfile.Parse(data)
	if err != nil {
		return config.Config{}, err
	}

	only := config.Env(byName(file.Variables))
	sys.LookupEnv = only.LookupEnv
	sys.Environ = only.Environ
	cfg, _, err := config.Load(sys, nil)
	return cfg, err
}

func byName(variables []envfile.Variable) map[string]string {
	env := map[string]string{}
	for _, v := range variables {
		env[v.Name] = v.Value
	}
	return env
}

// isInstalled reports whether a path, which may be relative, names the service's file.
func (c call) isInstalled(path string) bool {
	absolute, err := filepath.Abs(path)
	return err == nil && absolute == c.installed
}

// isMember resolves no DNS name, so any address may be among those of a name.
func isMember(d config.Dist, node string) bool {
	alive, host, _ := strings.Cut(node, "@")
	found := slices.ContainsFunc(d.Queries, func(query string) bool { return query == host || net.ParseIP(query) == nil })
	return d.Enabled && (node == d.NodeName || slices.Contains(d.Nodes, node) || found && strings.HasPrefix(d.NodeName, alive+"@"))
}

// isSet reports whether the environment has a variable in any of its spellings.
func isSet(c call, name string) bool {
	spellings := []string{name}
	if strings.HasPrefix(name, "FJ_") || strings.HasPrefix(name, "JF_") {
		stem := strings.TrimSuffix(name[len("FJ_"):], "_FILE")
		spellings = []string{"FJ_" + stem, "JF_" + stem, "FJ_" + stem + "_FILE"}
	}
	return slices.ContainsFunc(spellings, func(s string) bool {
		_, ok := c.sys.LookupEnv(s)
		return ok
	})
}

// readEnvFiles returns the files' variables in order, and prints their warnings.
func readEnvFiles(c call, paths []string) (all []envfile.Variable, err error) {
	for _, path := range paths {
		if path == "" {
			return nil, errors.New("the path is missing; write --env-file=fjord.env")
		}
		if path == "-" {
			return nil, errors.New("--env-file takes a file; for standard input, write --env-file=/dev/stdin")
		}
		data, err := c.sys.ReadFile(path)
		if err != nil {
			return nil, err
		}
		file, err := envfile.Parse(data)
		if err != nil {
			return nil, fmt.Errorf("%s, %w", path, err)
		}
		for _, w := range file.Warnings {
			if !w.Systemd || c.isInstalled(path) {
				_, _ = fmt.Fprintf(c.stderr, "warning: %s, line %d: %s\n", path, w.Line, w.Text)
			}
		}
		for _, v := range file.Variables {
			if !slices.Contains(runtimeVariables, v.Name) {
				all = append(all, v)
			} else if !c.isInstalled(path) {
				_, _ = fmt.Fprintf(c.stderr, "warning: %s: %s is ignored, because Go reads it only from the environment\n", path, v.Name)
			}
		}
	}
	return all, nil
}
