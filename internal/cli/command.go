package cli

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	urfave "github.com/urfave/cli/v3"

	"github.com/fjord-media/fjord/internal/config"
)

// command is one subcommand.
type command struct {
	name     string
	args     string // for the help text
	summary  string
	examples []string      // command lines for the help text
	flags    []urfave.Flag // its own, which override no variable
	// uses reports whether a variable affects the command. A command that has it accepts the
	// flags of all variables, so that the server's command line works for the tools too.
	uses func(config.Variable) bool
	run  func(c call) int
	// writesEnvFile says that --env-file names its output.
	writesEnvFile bool
	// connectsToNode says that the first argument names an Erlang node.
	connectsToNode bool
}

// commands is the table of subcommands. The flags hold state: use a table for one run only.
func commands() []command {
	return []command{
		{name: "serve", args: "[flags]", summary: "run the media server (the default)", uses: allVariables, run: runServe},
		initCommand(),
		{name: "config", args: "[flags]", summary: "validate the configuration and print the effective values, with secrets hidden", uses: allVariables, run: runConfig},
		{name: "health", args: "[flags]", summary: "check whether the server on this machine is up: status 0 or 1", uses: localAPIVariables(), run: runHealth},
		inviteCommand(),
		streamKeyCommand(),
		projectCommand(),
		keyCommand(),
		usageCommand(),
		apiCommand(),
		checkCommand(),
		loadtestCommand(),
		portsCommand(),
		drainCommand(),
		cordonCommand(),
		forgetCommand(),
		backupCommand(),
		credentialsCommand(),
		tokenCommand(),
		{name: "epmd", args: "[options]", summary: "run EPMD; takes the options of Erlang's epmd", run: runEPMD},
		{name: "names", args: "[host]", summary: "list the nodes registered with the EPMD of a host", run: runNames},
		nodeCommand("ping", "NODE", "connect to an Erlang node and print pong, or the reason for the failure", runPing),
		nodeCommand("nodes", "NODE", "list the nodes that an Erlang node is connected to", runNodes),
		nodeCommand("rpc", "NODE MOD FUN [ARGS]", "call a function on an Erlang node and print the result", runRPC),
		{name: "man", summary: "print the manual page; to read it: fjord man | man -l -", run: runMan},
		{name: "version", summary: "print the version", run: runVersion},
		{name: "help", args: "[command]", summary: "print this list, or the flags of a command", run: runHelp},
	}
}

// program is the command tree for one run, and the exit status of that run.
type program struct {
	call
	status    int
	variables []config.Variable
}

// dispatch runs the subcommand that argv names. Invoked as epmd, the program is EPMD: that
// is the name under which Erlang's tools and the process list know it.
func dispatch(argv []string, c call) int {
	if len(argv) > 0 {
		c.args = argv[1:]
		if filepath.Base(argv[0]) == "epmd" {
			return runEPMD(c)
		}
	}
	p := &program{call: c, variables: config.Variables()}
	args := normalize(c.args, p.variables)
	p.root = p.tree(args[0])
	if err := p.root.Run(context.Background(), append([]string{"fjord"}, args...)); err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord:", err)
		return exitFailure
	}
	return p.status
}

// tree declares all commands, but the variables' flags for the invoked one only: the server
// keeps the tree in memory while it runs.
func (p *program) tree(invoked string) *urfave.Command {
	root := &urfave.Command{
		Name: "fjord", Usage: summary, Writer: p.stdout, ErrWriter: p.stderr, CustomRootCommandHelpTemplate: rootHelp,
		SkipFlagParsing: true, HideHelpCommand: true, EnableShellCompletion: true, ConfigureShellCompletionCommand: p.configureCompletion,
		ExitErrHandler: func(context.Context, *urfave.Command, error) {}, // the default calls os.Exit
		Action: func(_ context.Context, parsed *urfave.Command) error {
			p.status = unknownCommand(p.call, parsed.Args().First())
			return nil
		},
	}
	for _, cmd := range commands() {
		sub := p.subcommand(cmd)
		if cmd.name == invoked {
			sub.Flags = slices.Concat(cmd.flags, []urfave.Flag{envFileFlag(cmd)}, variableFlags(cmd, p.variables))
		}
		root.Commands = append(root.Commands, sub)
	}
	return root
}

func (p *program) subcommand(cmd command) *urfave.Command {
	sub := &urfave.Command{
		Name: cmd.name, ArgsUsage: cmd.args, Usage: cmd.summary, DisableSliceFlagSeparator: true,
		Action: func(_ context.Context, parsed *urfave.Command) error {
			c := p.call
			c.args, c.settings = parsed.Args().Slice(), settingsOf(parsed, cmd, p.variables)
			files := parsed.StringSlice(envFileFlagName)
			if parsed.SkipFlagParsing {
				files, c.args = cutEnvFiles(c.args)
			}
			p.status = runWithEnvFiles(c, cmd, files)
			return nil
		},
		OnUsageError: p.usageError(cmd),
	}
	addHelp(sub, cmd)
	switch cmd.name {
	case "epmd": // Erlang's options follow their own rules
		sub.SkipFlagParsing, sub.ShellComplete = true, completeEPMD
	case "api":
		sub.ShellComplete = completeAPI
	case "rpc": // a function or an argument may start with a dash
		sub.StopOnNthArg = new(1)
	case "man", "version": // they ignore their arguments
		sub.OnUsageError = func(ctx context.Context, parsed *urfave.Command, _ error, _ bool) error {
			return sub.Action(ctx, parsed)
		}
	case "help":
		sub.ShellComplete = func(ctx context.Context, _ *urfave.Command) { urfave.DefaultCompleteWithFlags(ctx, p.root) }
	}
	return sub
}

// usageError prints an error of the parser and sets the exit status.
func (p *program) usageError(cmd command) urfave.OnUsageErrorFunc {
	return func(_ context.Context, _ *urfave.Command, err error, _ bool) error {
		_, _ = fmt.Fprintf(p.stderr, "fjord %[1]s: %[2]v; see: fjord help %[1]s\n", cmd.name, err)
		p.status = exitUsage
		if cmd.uses != nil && isConfigurationError(err, p.variables) {
			p.status = exitFailure
		}
		return nil
	}
}

func unknownCommand(c call, name string) int {
	_, _ = fmt.Fprintf(c.stderr, "fjord: there is no command %q; see: fjord help\n", name)
	return exitUsage
}

// unexpectedArgument is for commands that take flags only.
func unexpectedArgument(c call, command string) int {
	_, _ = fmt.Fprintf(c.stderr, "fjord %[1]s: unexpected argument %[2]q; see: fjord help %[1]s\n", command, c.args[0])
	return exitUsage
}
