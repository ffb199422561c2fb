package cli

import (
	"fmt"

	"github.com/fjord-media/fjord/config"
)

// runHelp prints the table of commands, or the flags of one.
func runHelp(c call) int {
	if len(c.args) > 0 {
		return helpFor(c, c.args[0])
	}
	_, _ = fmt.Fprint(c.stdout, "Fjord is a media server cluster over Erlang distribution.\n\nUsage: fjord [command] [arguments]\n\n")
	for _, cmd := range commands() {
		_, _ = fmt.Fprintf(c.stdout, "  %-33s %s\n", cmd.name+" "+cmd.args, cmd.summary)
	}
	_, _ = fmt.Fprint(c.stdout, "\nThe server is configured by FJ_* variables, or by flags of the same names: fjord help serve\n")
	return exitOK
}

func helpFor(c call, name string) int {
	for _, cmd := range commands() {
		if cmd.name != name {
			continue
		}
		_, _ = fmt.Fprintf(c.stdout, "Usage: fjord %s %s\n\n%s\n", cmd.name, cmd.args, cmd.summary)
		for i, own := range ownFlags(name) {
			if i == 0 {
				_, _ = fmt.Fprintln(c.stdout)
			}
			_, _ = fmt.Fprintf(c.stdout, "  %-16s  %s\n", own, own.doc)
		}
		if err := variableFlags(c, name); err != nil {
			return exitFailure
		}
		return exitOK
	}
	_, _ = fmt.Fprintf(c.stderr, "fjord: there is no command %q; see: fjord help\n", name)
	return exitUsage
}

// variableFlags lists the flags that override variables.
func variableFlags(c call, name string) error {
	names, has := variablesOf(name)
	if !has {
		return nil
	}
	_, _ = fmt.Fprint(c.stdout, "\nEach flag overrides the variable named after it:\n\n")
	if err := config.WriteFlags(c.stdout, names...); err != nil {
		return err
	}
	if len(names) > 0 {
		_, _ = fmt.Fprint(c.stdout, "\nThe other flags of the server are taken too, and change nothing: fjord help serve\n")
	}
	return nil
}

// variablesOf are the variables that matter to a command, none named: all; false
// when it reads none.
func variablesOf(command string) (names []string, has bool) {
	switch command {
	case "serve", "config", "ports":
		return nil, true
	case "loadtest":
		return []string{"FJ_SERVER_API_TOKEN", "FJ_SERVER_API_TOKEN_FILE"}, true
	case "health", "check", "drain", "forget":
		names = []string{"FJ_SERVER_API_TOKEN", "FJ_SERVER_API_TOKEN_FILE", "FJ_IP", "FJ_PORT", "FJ_SSL_KEY_PATH", "FJ_SSL_CERT_PATH"}
		if command == "drain" {
			names = append(names, "FJ_DRAIN_TIMEOUT")
		}
		return names, true
	case "ping", "nodes", "rpc":
		return []string{
			"FJ_DIST_MODE", "FJ_DIST_NODE_NAME", "FJ_DIST_COOKIE", "FJ_DIST_COOKIE_FILE", "ERL_EPMD_PORT",
			"FJ_DIST_TLS_CERT", "FJ_DIST_TLS_KEY", "FJ_DIST_TLS_CACERT", "FJ_DIST_TLS_VERIFY",
		}, true
	}
	return nil, false
}

// ownFlag is a flag that a command has beside those of the configuration.
type ownFlag struct {
	name, value string // value: what stands after the equals sign; empty for a switch
	doc         string
}

func (f ownFlag) String() string {
	if f.value == "" {
		return "--" + f.name
	}
	return "--" + f.name + "=<" + f.value + ">"
}

func ownFlags(command string) []ownFlag {
	switch command {
	case "check":
		return []ownFlag{
			{"peers", "", "show the other nodes too; status 1 while one is missing"},
			{"expect", "number", "members that the cluster should have (default FJ_DIST_EXPECTED_NODES): then no one is missed while that many are linked"},
			{"json", "", "print what is wrong as JSON: GET /cluster/view"},
			{"ports", "URL", "try the ports of the server at this address from here; without an address: fjord ports"},
			{"media", "URL", "have a call of two test clients at the server at this address, and say where it gets stuck"},
		}
	case "loadtest":
		return []ownFlag{
			{"people", "numbers", "how many watch in each room, one number for each step (default 20,80,200)"},
			{"publishers", "number", "people who send in each room (default 1)"},
			{"rooms", "number", "rooms at once (default 1)"},
			{"meeting", "", "everybody sends and watches"},
			{"video", "kbit/s", "of each camera (default 1000; 0: only sound)"},
			{"no-sound", "", "only pictures"},
			{"simulcast", "", "cameras send three sizes"},
			{"direct", "", "media without TURN; the SDKs use it"},
			{"loss", "percent", "packets that get lost on the way to each person"},
			{"time", "time", "how long to measure each step (default 10s)"},
			{"json", "", "print JSON"},
			{"plot", "file", "draw the steps into this SVG file"},
		}
	case "ports":
		return []ownFlag{{"json", "", "print JSON"}}
	case "drain":
		return []ownFlag{
			{"wait", "", "show the rooms and peers that are left, and return when the server has ended (with --stay: when no room is left)"},
			{"stay", "", "keep the server up, without rooms, when the last one has ended: for platforms that restart what ends"},
			{"timeout", "time", "end the rooms that are left after this time (default FJ_DRAIN_TIMEOUT; 0: wait for the last)"},
			{"undo", "", "take new rooms again"},
		}
	case "nodes", "ping", "rpc":
		return []ownFlag{{"timeout", "time", "how long to wait for an answer (default 5s)"}}
	}
	return nil
}

// asksForHelp says whether the first argument of a command is -h or --help.
func asksForHelp(args []string) bool {
	return len(args) > 0 && (args[0] == "-h" || args[0] == "-help" || args[0] == "--help")
}
