package cli

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	urfave "github.com/urfave/cli/v3"

	"github.com/fjord-media/fjord/internal/base/timespan"

	"github.com/fjord-media/fjord/internal/config"
)

// normalize rewrites the forms that urfave/cli cannot express: flags without a command,
// --env-file before the command, and flags whose value is optional.
func normalize(args []string, variables []config.Variable) []string {
	args = slices.Clone(args)
	if _, rest := cutEnvFiles(args); len(rest) > 0 && !strings.HasPrefix(rest[0], "-") {
		args = slices.Concat(rest[:1], args[:len(args)-len(rest)], rest[1:])
	}
	switch {
	case len(args) == 0:
		return []string{"serve"}
	case slices.Contains([]string{"-h", "-help", "--help"}, args[0]):
		args[0] = "help"
	case args[0] == "-version", args[0] == "--version":
		args[0] = "version"
	case args[0] == "epmd", args[0] == completionRequest:
		return args
	case strings.HasPrefix(args[0], "-"):
		args = slices.Insert(args, 0, "serve")
	}
	for i, arg := range args {
		name := strings.TrimLeft(arg, "-")
		switch {
		case name == arg:
		case args[0] == "check" && name == "ports" && (i+1 == len(args) || strings.HasPrefix(args[i+1], "-")):
			args[i] += "="
		case slices.ContainsFunc(variables, func(v config.Variable) bool { return v.Boolean && v.Flag() == name }):
			args[i] += "=true"
		}
	}
	return args
}

func allVariables(config.Variable) bool { return true }

func someVariables(names ...string) func(config.Variable) bool {
	return func(v config.Variable) bool { return slices.Contains(names, v.Name) }
}

// localAPIVariables are those that locate the server on this machine, and the given ones.
func localAPIVariables(more ...string) func(config.Variable) bool {
	return someVariables(append(more, "FJ_SERVER_API_TOKEN", "FJ_SERVER_API_TOKEN_FILE", "FJ_DOMAIN", "FJ_HTTPS", "FJ_IP", "FJ_PORT", "FJ_SSL_KEY_PATH", "FJ_SSL_CERT_PATH")...)
}

// variableFlags declares a flag for each variable. All are strings, booleans too: package
// config validates them together with the environment.
func variableFlags(cmd command, variables []config.Variable) (flags []urfave.Flag) {
	if cmd.uses == nil {
		return nil
	}
	for _, v := range variables {
		flags = append(flags, &urfave.StringFlag{Name: v.Flag(), Usage: v.Name, Hidden: !cmd.uses(v)})
	}
	return flags
}

// settingsOf returns the variable flags that were given, in the form that config.Load takes.
func settingsOf(parsed *urfave.Command, cmd command, variables []config.Variable) (settings []string) {
	if cmd.uses == nil {
		return nil
	}
	for _, v := range variables {
		if parsed.IsSet(v.Flag()) {
			settings = append(settings, "--"+v.Flag()+"="+parsed.String(v.Flag()))
		}
	}
	return settings
}

// isConfigurationError reports whether a parser error is about an unknown flag or a variable's
// flag. Those exit with status 1, like any other invalid setting. The parser has no error types.
func isConfigurationError(err error, variables []config.Variable) bool {
	if name, ok := strings.CutPrefix(err.Error(), "flag needs an argument: "); ok {
		return slices.ContainsFunc(variables, func(v config.Variable) bool { return v.Flag() == strings.TrimLeft(name, "-") })
	}
	return strings.HasPrefix(err.Error(), "flag provided but not defined")
}

// valueFlag is a flag whose value set validates and stores. Help shows it as --name=<kind>.
func valueFlag(name, kind, usage string, set func(value string) error) urfave.Flag {
	f := &urfave.StringFlag{Name: name, Usage: usage, Validator: set}
	f.SetStringer(func(urfave.Flag) string { return fmt.Sprintf("--%s=<%s>\t%s", name, kind, usage) })
	return f
}

// numberFlag is a flag for an integer with a lower bound.
func numberFlag(name, kind, usage string, to *int, least int) urfave.Flag {
	return valueFlag(name, kind, usage, func(value string) (err error) {
		if *to, err = strconv.Atoi(value); err != nil || *to < least {
			return fmt.Errorf("want a whole number of at least %d", least)
		}
		return nil
	})
}

// nameFlag is a flag for a file name or an address. It rejects a value that starts with a
// dash: that is the next flag, and the value is missing.
func nameFlag(name, kind, usage string, to *string, example string) urfave.Flag {
	return valueFlag(name, kind, usage, func(value string) error {
		if *to = value; value == "" || strings.HasPrefix(value, "-") {
			return fmt.Errorf("the %s is missing; write --%s=%s", kind, name, example)
		}
		return nil
	})
}

// switchFlag is a boolean flag. Unlike urfave.BoolFlag it also accepts yes, no, on and off.
func switchFlag(name, usage string, to *bool) urfave.Flag {
	return &urfave.FlagBase[bool, urfave.NoConfig, switchValue]{Name: name, Usage: usage, Destination: to, HideDefault: true}
}

// switchValue implements urfave.ValueCreator and urfave.Value.
type switchValue struct{ to *bool }

func (switchValue) Create(_ bool, to *bool, _ urfave.NoConfig) urfave.Value { return switchValue{to} }
func (switchValue) ToString(bool) string                                    { return "" }
func (switchValue) IsBoolFlag() bool                                        { return true }
func (s switchValue) Get() any                                              { return *s.to }
func (s switchValue) String() string                                        { return strconv.FormatBool(*s.to) }

func (s switchValue) Set(text string) error {
	switch strings.ToLower(text) {
	case "true", "t", "1", "yes", "y", "on":
		*s.to = true
	case "false", "f", "0", "no", "n", "off":
		*s.to = false
	default:
		return errors.New("want true or false")
	}
	return nil
}

// timeoutFlag takes a positive duration, or a number of seconds.
func timeoutFlag(to *time.Duration) urfave.Flag {
	*to = toolTimeout
	return valueFlag("timeout", "time", "how long to wait for a response (default 5s)", func(value string) (err error) {
		if *to, err = durationOrSeconds(value); err != nil || *to <= 0 {
			return errors.New("want a positive time such as 5s or 500ms")
		}
		return nil
	})
}

func durationOrSeconds(text string) (time.Duration, error) {
	return timespan.Parse(text, time.Second)
}
