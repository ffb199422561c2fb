package cli

import (
	"context"
	"slices"
	"strings"

	urfave "github.com/urfave/cli/v3"

	"github.com/fjord-media/fjord/internal/config"
)

const summary = "a WebRTC SFU whose nodes cluster over Erlang distribution"

// The templates of urfave/cli's help. Tabs separate columns.
const (
	rootHelp = `Fjord is {{.Usage}}.

Usage: fjord [command] [arguments]
{{range .Commands}}
  {{.Name}} {{.ArgsUsage}}{{"\t"}}{{.Usage}}{{end}}

The server is configured by FJ_* variables, or by flags of the same names: fjord help serve
Every command reads variables from a file with --env-file=<path>.
`
	commandHelp = `Usage: fjord {{.Name}} {{.ArgsUsage}}

{{.Usage}}
{{with .Metadata.flags}}{{range .}}
  {{.String}}{{end}}
{{end}}{{with .Metadata.examples}}
Examples:
{{range .}}
  {{.}}{{end}}
{{end}}{{call .Metadata.variables}}`
)

// runHelp prints the table of commands, or the flags of one.
func runHelp(c call) int {
	switch {
	case len(c.args) == 0:
		_ = urfave.ShowRootCommandHelp(c.root) // never fails
	case c.root.Command(c.args[0]) == nil:
		return unknownCommand(c, c.args[0])
	default:
		showHelp(context.Background(), c.root.Command(c.args[0]), "")
	}
	return exitOK
}

func showHelp(ctx context.Context, sub *urfave.Command, _ string) {
	_ = urfave.ShowCommandHelp(ctx, sub.Root(), sub.Name) // fails only for an unknown command
}

// addHelp makes sub's help list cmd's own flags first, and then the variables that affect it.
func addHelp(sub *urfave.Command, cmd command) {
	flags := cmd.flags
	if cmd.run != nil { // completion is the parser's own command
		flags = slices.Concat(flags, []urfave.Flag{envFileFlag(cmd)})
	}
	sub.CustomHelpTemplate = commandHelp
	sub.Metadata = map[string]any{"flags": flags, "examples": cmd.examples, "variables": func() string { return variablesHelp(cmd) }}
	sub.CommandNotFound = showHelp // in `ping --help NODE` the parser takes NODE for a help topic
}

func variablesHelp(cmd command) string {
	if cmd.uses == nil {
		return ""
	}
	all := config.Variables()
	var names []string
	for _, v := range all {
		if cmd.uses(v) {
			names = append(names, v.Name)
		}
	}
	var text strings.Builder // never fails
	text.WriteString("\nEach flag overrides the variable named after it:\n\n")
	if len(names) == len(all) {
		_ = config.WriteFlags(&text)
		return text.String()
	}
	_ = config.WriteFlags(&text, names...)
	return text.String() + "\nThe server's other flags are accepted and have no effect: fjord help serve\n"
}
