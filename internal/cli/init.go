package cli

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	urfave "github.com/urfave/cli/v3"

	"github.com/fjord-media/fjord/internal/cli/setup"
)

type initArgs struct {
	setup.Request
	servers []string
	print   bool
}

func initCommand() command {
	var a initArgs
	return command{
		name: "init", args: "[flags] NAME", summary: "write the settings and secrets for a server with this DNS name or IP address",
		writesEnvFile: true, run: func(c call) int { return a.run(c) },
		flags: []urfave.Flag{
			listFlag("app", "URL", "a site of yours whose pages join calls; may be repeated", &a.Apps),
			listFlag("servers", "addresses", "the servers of a cluster, separated by commas", &a.servers),
			valueFlag("https", "provider", "acme, proxy or self-signed (default: self-signed for an IP address, and proxy if port 443 is taken)", func(value string) error {
				a.HTTPS = value
				return nil
			}),
			switchFlag("print", "print new settings instead of writing a file, as for Docker", &a.print),
		},
		examples: []string{"fjord init --app=https://app.example.com call.example.com", "fjord init --servers=192.0.2.1,192.0.2.2,192.0.2.3", "fjord init 192.168.1.20"},
	}
}

func listFlag(name, kind, usage string, to *[]string) urfave.Flag {
	f := &urfave.StringSliceFlag{Name: name, Usage: usage, Destination: to}
	f.SetStringer(func(urfave.Flag) string { return fmt.Sprintf("--%s=<%s>\t%s", name, kind, usage) })
	return f
}

func (a *initArgs) run(c call) int {
	if len(c.args) > 1 || len(c.envFiles) > 1 || a.print && len(c.envFiles) > 0 {
		_, _ = fmt.Fprintln(c.stderr, "fjord init: it takes one name, and either one --env-file or --print; see: fjord help init")
		return exitUsage
	}
	a.Name, a.Servers = strings.Join(c.args, ""), strings.Join(a.servers, ",")
	act := a.write
	if a.print {
		act = a.printFile
	}
	if err := act(c); err != nil {
		if errors.Is(err, fs.ErrPermission) {
			err = fmt.Errorf("%w. Run this command with sudo, or name another file with --env-file", err)
		}
		_, _ = fmt.Fprintln(c.stderr, "fjord init:", err)
		return exitFailure
	}
	return exitOK
}

// printFile does not look at this machine, which is usually a container.
func (a *initArgs) printFile(c call) error {
	plan, err := setup.New(a.Request, map[string]string{}, setup.Machine{PortTaken: func(int) bool { return false }, LowPorts: true})
	if err != nil {
		return err
	}
	if _, err := fmt.Fprint(c.stdout, setup.Header+plan.Text); err != nil {
		return err
	}
	const start = "docker compose -f production.yaml run --rm fjord config && docker compose -f production.yaml up --wait --wait-timeout 300"
	setup.Summary{Plan: plan, Start: start, MissingFFmpeg: lacksFFmpeg("")}.Print(c.stderr)
	return nil
}

func (a *initArgs) write(c call) error {
	path := "fjord.env"
	if len(c.envFiles) > 0 {
		path = c.envFiles[0]
	} else if c.installed != "" && c.sys.IsDir(filepath.Dir(c.installed)) {
		path = c.installed
	}
	service := c.isInstalled(path)

	file, err := setup.ReadFile(path)
	if err != nil {
		return err
	}
	file.ForService = service

	var warnings strings.Builder
	checking := c
	checking.stderr = io.MultiWriter(c.stderr, &warnings)
	variables, err := readEnvFiles(checking, []string{path})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	plan, err := setup.New(a.Request, byName(variables), setup.ThisMachine(service, c.sys.IsRoot()))
	if err != nil {
		return err
	}
	printNotes(checking, slices.Concat(plan.Warnings, publicSecretNotes(plan.Config)))

	done := "Nothing is missing in " + path + "."
	if warnings.Len() > 0 {
		done = "Added nothing to " + path + "."
	}
	if plan.Text != "" {
		if err := file.Add(plan.Text); err != nil {
			return err
		}
		done = "Wrote " + path + "."
	}
	if warnings.Len() > 0 {
		done += " Read the warnings about it before you continue."
	}
	_, _ = fmt.Fprintln(c.stdout, done)

	summary := setup.Summary{Plan: plan, Start: "fjord --env-file " + shellWord(path), MissingFFmpeg: lacksFFmpeg(plan.Config.FFmpeg)}
	if service {
		summary.Start = applyServiceSettings
	}
	summary.Print(c.stdout)
	return nil
}

func shellWord(text string) string {
	if !strings.ContainsAny(text, " \t'\"\\$&;|<>()*?`#") {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// lacksFFmpeg is false if the user has chosen a program, which the server checks.
func lacksFFmpeg(setting string) bool {
	_, err := exec.LookPath("ffmpeg")
	return setting == "" && err != nil
}
