package cli

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/cpuguy83/go-md2man/v2/md2man"
	docs "github.com/urfave/cli-docs/v3"
	urfave "github.com/urfave/cli/v3"

	"github.com/fjord-media/fjord/epmd"
	"github.com/fjord-media/fjord/internal/config"
)

const manDescription = `Fjord serves WebRTC rooms, alone or as a member of an Erlang cluster. It is a drop-in replacement for Fishjam 0.6.
Without a command it runs the server. The server is configured by variables, or by flags of the same names.
Every command takes **--env-file**, with the syntax of systemd's EnvironmentFile. Commands that talk to the local server default to /etc/fjord/fjord.env.
Without **FJ_SERVER_API_TOKEN** it starts in development mode: token "development", port 5002, loopback only.`

const manEnd = `
# EXIT STATUS

0: success, or the server has shut down on request. 1: a failure, an invalid setting or an unknown flag. 2: any other invalid command line.

# SIGNALS

SIGTERM and SIGINT stop the server. It stores its rooms for its next start if no other server continues, and otherwise drains.
It waits for at most **FJ_DRAIN_TIMEOUT**, and a second signal ends that wait.
SIGHUP is logged and ignored.

# SEE ALSO

github.com/fjord-media/fjord
`

// runMan prints the manual page. It has no date, so that builds are reproducible.
func runMan(c call) int {
	page, err := manual(c.version)
	if err == nil {
		_, err = c.stdout.Write(page)
	}
	if err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord man:", err)
		return exitFailure
	}
	return exitOK
}

// manual lists the commands with their own flags only. The variables' flags, which most
// commands share, follow once.
func manual(version string) ([]byte, error) {
	root := &urfave.Command{Name: "fjord", Usage: summary, UsageText: "fjord [command] [arguments]", Description: manDescription}
	for _, cmd := range append(commands(), command{name: "completion", args: completionShells, summary: completionSummary}) {
		root.Commands = append(root.Commands, &urfave.Command{Name: strings.TrimSpace(cmd.name + " " + cmd.args), Usage: cmd.summary, Flags: cmd.flags})
	}
	text, err := docs.ToMarkdown(root)
	if err != nil {
		return nil, err
	}
	title := fmt.Sprintf("%% FJORD 1 \"\" \"Fjord %s\" \"Fjord\"\n\n", version)
	return md2man.Render([]byte(title + text + manVariables() + "\n# EPMD\n\n```\n" + epmd.Usage() + "```\n" + manEnd)), nil
}

func manVariables() string {
	var text strings.Builder
	text.WriteString("\n# VARIABLES\n\nA flag overrides its variable. Other users of the machine can read flags: keep secrets in variables or files.\n")
	var group config.Group
	for _, v := range config.Variables() {
		if v.Group != group {
			group = v.Group
			fmt.Fprintf(&text, "\n## %s\n", group)
		}
		fmt.Fprintf(&text, "\n**%s**, **--%s**\n: %s Type: %s. Default: %s.\n", v.Name, v.Flag(), v.Doc, v.Type, v.Default)
	}
	// Links point to other pages of the docs, which a manual page cannot reach.
	return regexp.MustCompile(`\[([^\]]*)\]\([^)]*\)`).ReplaceAllString(text.String(), "$1")
}
