package cli

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/config"
	"github.com/fjord-media/fjord/epmd"
)

// completed is a flag as a shell completes it.
type completed struct {
	text string // --port= with an equals sign where a value must follow
	doc  string
	path bool // the value names a file
}

// shells writes the completions of each shell.
func shells() map[string]func(io.Writer) {
	return map[string]func(io.Writer){"bash": completeBash, "zsh": completeZsh, "fish": completeFish}
}

// runCompletion prints what makes a shell complete commands and flags.
func runCompletion(c call) int {
	if len(c.args) == 1 {
		if write := shells()[c.args[0]]; write != nil {
			write(c.stdout)
			return exitOK
		}
	}
	_, _ = fmt.Fprintln(c.stderr, "Usage: fjord completion bash|zsh|fish")
	return exitUsage
}

// wordsOf are the words that may follow a command, if they are known.
func wordsOf(command string) []string {
	switch command {
	case "help":
		var names []string
		for _, c := range commands() {
			names = append(names, c.name)
		}
		return names
	case "completion":
		return []string{"bash", "zsh", "fish"}
	}
	return nil
}

// flagsOf are the flags that matter to a command.
func flagsOf(command string) []completed {
	var list []completed
	if command == "epmd" {
		for _, m := range regexp.MustCompile(`(?m)^  (-\S+?)(?:,.*?)?(?: \w+)?  +(.*)`).FindAllStringSubmatch(epmd.Usage(), -1) {
			list = append(list, completed{text: m[1], doc: m[2]})
		}
		return list
	}
	for _, own := range ownFlags(command) {
		list = append(list, completed{text: flagText(own.name, own.value != ""), doc: own.doc})
	}
	names, has := variablesOf(command)
	for _, v := range config.Variables() {
		if has && (len(names) == 0 || slices.Contains(names, v.Name)) {
			list = append(list, completed{text: flagText(v.Flag(), !v.Boolean), doc: v.Summary(), path: v.Type == "path"})
		}
	}
	return list
}

func flagText(name string, takesValue bool) string {
	if takesValue {
		return "--" + name + "="
	}
	return "--" + name
}

func completeBash(w io.Writer) {
	p := func(format string, args ...any) { _, _ = fmt.Fprintf(w, format, args...) }
	p("# bash completion for fjord\n_fjord() {\n  local cur=${COMP_WORDS[COMP_CWORD]} first=${COMP_WORDS[1]} words=\n")
	p("  COMPREPLY=()\n  # Bash takes the equals sign for a word; after it come files.\n")
	p("  if [[ $cur == = || ${COMP_WORDS[COMP_CWORD-1]} == = ]]; then return; fi\n")
	p("  if [[ $COMP_CWORD == 1 && $cur != -* ]]; then first=commands; fi\n  case $first in\n")
	p("    commands) words='%s' ;;\n", strings.Join(wordsOf("help"), " "))
	for _, c := range commands() {
		words := wordsOf(c.name)
		for _, f := range flagsOf(c.name) {
			words = append(words, f.text)
		}
		pattern := c.name
		if c.name == commands()[0].name {
			pattern += " | -*"
		}
		if len(words) > 0 {
			p("    %s) words='%s' ;;\n", pattern, strings.Join(words, " "))
		}
	}
	p("  esac\n  COMPREPLY=($(compgen -W \"$words\" -- \"$cur\"))\n")
	p("  if [[ ${COMPREPLY[0]} == *= ]]; then compopt -o nospace; fi\n}\ncomplete -o default -F _fjord fjord\n")
}

func completeZsh(w io.Writer) {
	p := func(format string, args ...any) { _, _ = fmt.Fprintf(w, format, args...) }
	quote := func(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }
	// Within a specification of _arguments these have a meaning.
	plain := strings.NewReplacer(`\`, `\\`, "[", `\[`, "]", `\]`, ":", `\:`)
	p("#compdef fjord\n_fjord() {\n  local -a commands\n  commands=(\n")
	for _, c := range commands() {
		p("    %s\n", quote(c.name+":"+strings.ReplaceAll(c.summary, ":", `\:`)))
	}
	p("  )\n  if (( CURRENT == 2 )) && [[ $words[2] != -* ]]; then\n    _describe command commands\n    return\n  fi\n")
	p("  local command=$words[2]\n  if [[ $command != -* ]]; then shift words; (( CURRENT-- )); fi\n  case $command in\n")
	for _, c := range commands() {
		pattern := c.name
		if c.name == commands()[0].name {
			pattern += "|-*"
		}
		p("    %s)\n      _arguments", pattern)
		for _, f := range flagsOf(c.name) {
			spec := f.text + "[" + plain.Replace(f.doc) + "]"
			if strings.HasSuffix(f.text, "=") {
				spec = strings.TrimSuffix(f.text, "=") + "=-[" + plain.Replace(f.doc) + "]:value:"
			}
			if f.path {
				spec += "_files"
			}
			p(" \\\n        %s", quote(spec))
		}
		if words := wordsOf(c.name); len(words) > 0 {
			p(" \\\n        '1:word:(%s)'", strings.Join(words, " "))
		}
		p("\n      ;;\n")
	}
	p("  esac\n}\nif [[ $funcstack[1] == _fjord ]]; then _fjord \"$@\"; else compdef _fjord fjord; fi\n")
}

func completeFish(w io.Writer) {
	quote := func(s string) string {
		return "'" + strings.NewReplacer(`\`, `\\`, "'", `\'`).Replace(s) + "'"
	}
	line := func(condition string, args ...string) {
		_, _ = fmt.Fprintf(w, "complete -c fjord -n %s %s\n", quote(condition), strings.Join(args, " "))
	}
	_, _ = fmt.Fprint(w, "# fish completion for fjord\ncomplete -c fjord -f\n")
	for _, c := range commands() {
		line("__fish_use_subcommand", "-a", c.name, "-d", quote(c.summary))
		condition := "__fish_seen_subcommand_from " + c.name
		if c.name == commands()[0].name {
			condition = "__fish_use_subcommand; or " + condition
		}
		if words := wordsOf(c.name); len(words) > 0 {
			line(condition, "-a", quote(strings.Join(words, " ")))
		}
		for _, f := range flagsOf(c.name) {
			kind, name := "-l", strings.TrimPrefix(f.text, "--")
			if c.name == "epmd" {
				kind, name = "-o", strings.TrimPrefix(f.text, "-")
			}
			args := []string{kind, strings.TrimSuffix(name, "="), "-d", quote(f.doc)}
			if strings.HasSuffix(name, "=") {
				args = append(args, "-x")
			}
			if f.path {
				args[len(args)-1] = "-r -F"
			}
			line(condition, args...)
		}
	}
}
