package cli

import (
	"context"
	"fmt"
	"regexp"
	"slices"

	urfave "github.com/urfave/cli/v3"

	"github.com/fjord-media/fjord/epmd"
)

// completionRequest is the last argument when a completion script asks for candidates.
const completionRequest = "--generate-shell-completion"

// bashFallback lets the script work where the bash-completion package is not installed.
const bashFallback = `declare -F _comp_initialize >/dev/null || declare -F _get_comp_words_by_ref >/dev/null || __fjord_init_completion() { COMPREPLY=(); }`

// configureCompletion adapts the command that urfave/cli provides.
func (p *program) configureCompletion(sub *urfave.Command) {
	cmd := command{name: sub.Name}
	sub.Hidden, sub.ArgsUsage, sub.Usage, sub.OnUsageError = false, completionShells, completionSummary, p.usageError(cmd)
	sub.Description = "To enable completion in the current bash: source <(fjord completion bash)"
	addHelp(sub, cmd)
	sub.Commands = slices.DeleteFunc(sub.Commands, func(shell *urfave.Command) bool { return shell.Name == "pwsh" })
	sub.Action = func(context.Context, *urfave.Command) error {
		_, _ = fmt.Fprintln(p.stderr, "Usage: fjord completion", completionShells)
		p.status = exitUsage
		return nil
	}
	for _, shell := range sub.Commands {
		shell.OnUsageError = sub.OnUsageError
	}
	bash := sub.Command("bash")
	script := bash.Action
	bash.Action = func(ctx context.Context, parsed *urfave.Command) error {
		if err := script(ctx, parsed); err != nil {
			return err
		}
		_, err := fmt.Fprintln(p.stdout, bashFallback)
		return err
	}
}

const (
	completionShells  = "bash|zsh|fish"
	completionSummary = "print the completion script for a shell"
)

// completeEPMD prints the options in EPMD's usage text, as option:description.
func completeEPMD(_ context.Context, sub *urfave.Command) {
	for _, m := range regexp.MustCompile(`(?m)^  (-\S+?)(?:,.*?)?(?: \w+)?  +(.*)`).FindAllStringSubmatch(epmd.Usage(), -1) {
		_, _ = fmt.Fprintf(sub.Root().Writer, "%s:%s\n", m[1], m[2])
	}
}
