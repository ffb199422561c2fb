package compat

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/node"
)

// Running is what lists are made from.
type Running struct {
	Program    Program
	API, Token string     // REST interface of a node
	Answers    []string   // names in the answers to all requests
	Scrapes    []string   // of metrics
	Node       *node.Node // can reach Peer
	Peer       string     // name of a node
	Sources    []string   // folders whose strings name functions and modules

	Unfinished []string // what a person has to add to the lists, in sentences

	listed map[string][]string // by file name
}

// Lists returns what the checkout offers and the lists in root lack, by file name.
func (r *Running) Lists(ctx context.Context, root string) (map[string][]string, error) {
	r.listed = map[string][]string{}
	for _, name := range []string{"variables.txt", "commands.txt", "calls.txt", "routes.txt", "answers.txt", "metrics.txt", "messages.txt", "functions.txt"} {
		lines, err := Read(root, name)
		if err != nil {
			return nil, err
		}
		r.listed[name] = lines
	}
	messages, err := Messages()
	if err != nil {
		return nil, err
	}
	functions, err := Functions(ctx, r.Node, r.Peer, r.Sources...)
	if err != nil {
		return nil, err
	}
	routes, err := r.routes(ctx)
	if err != nil {
		return nil, err
	}
	r.listed["variables.txt"] = append(r.listed["variables.txt"], r.variables()...)
	lists := map[string][]string{
		"variables.txt": r.listed["variables.txt"], "commands.txt": r.commands(),
		"routes.txt": routes, "answers.txt": r.Answers, "metrics.txt": Metrics(r.Scrapes...), "messages.txt": messages, "functions.txt": functions,
	}
	for name, lines := range lists {
		known, err := Read(root, name)
		if err != nil {
			return nil, err
		}
		lists[name] = without(lines, known)
	}
	return lists, nil
}

// samples are values that a new variable or flag may take.
func samples() []string {
	return []string{"true", "1", "5s", "9000", "127.0.0.1", "name", "$TMP/secret", "$TMP/cert.pem", "localhost", "http://localhost:5002"}
}

// variables finds a value for each variable that is not listed.
func (r *Running) variables() (lines []string) {
	for _, v := range config.Variables() {
		known := r.listed["variables.txt"]
		start := fmt.Sprintf("%s %s --%s ", v.Name, cmp.Or(v.Ancestor, "-"), v.Flag())
		if slices.ContainsFunc(known, func(line string) bool { return strings.HasPrefix(line, start) }) {
			continue
		}
		values := append([]string{strings.Trim(v.Default, "`")}, samples()...)
		at := slices.IndexFunc(values, func(value string) bool {
			results := CheckVariables(r.Program, slices.Concat(known, lines, []string{start + value}))
			return results[len(results)-1].Broken == ""
		})
		if at >= 0 {
			lines = append(lines, start+values[at])
		} else if !r.isCalled("config", v.Flag()) {
			r.Unfinished = append(r.Unfinished, "variables.txt: give a value that "+v.Name+" takes: "+start+"VALUE")
		}
	}
	return lines
}

// Lines of the help texts.
var (
	helpCommand = regexp.MustCompile(`(?m)^  ([a-z][\w-]*) `)
	helpFlag    = regexp.MustCompile(`(?m)^  (--[\w-]+)(=<| \w)?`)
)

// commands lists the commands and flags that the help texts name. epmd's are left
// out: they are Erlang's.
func (r *Running) commands() (lines []string) {
	values := map[string]string{}
	for _, v := range parseVariables(r.listed["variables.txt"]) {
		values[v.flag] = v.value
	}
	help, _ := r.Program(nil, "help")
	for _, m := range helpCommand.FindAllStringSubmatch(help, -1) {
		command := m[1]
		named := func(line string) bool { return strings.Fields(line)[0] == command }
		if !slices.ContainsFunc(r.listed["commands.txt"], named) {
			lines = append(lines, command)
		}
		if command != "serve" && !slices.ContainsFunc(r.listed["calls.txt"], named) {
			r.Unfinished = append(r.Unfinished, "calls.txt: add a call of fjord "+command+" that ends with status 0 beside two nodes, p1 and p2@localhost")
		}
		text, _ := r.Program(nil, "help", command)
		for _, f := range helpFlag.FindAllStringSubmatch(text, -1) {
			if line := r.flag(command, f[1], f[2] != "", values[f[1]]); line != "" {
				lines = append(lines, line)
			}
		}
	}
	return lines
}

// flag is the line of a flag, with a value if it has one; empty when that is listed.
func (r *Running) flag(command, flag string, valued bool, value string) string {
	line := command + " " + flag
	if slices.ContainsFunc(r.listed["commands.txt"], func(known string) bool { return known == line || strings.HasPrefix(known, line+"=") }) {
		return ""
	}
	switch {
	case !valued:
		return line
	case value != "":
		return line + "=" + value
	}
	for _, value := range samples() {
		if checkFlags(r.Program, command, []string{flag + "=" + value})[0].Broken == "" {
			return line + "=" + value
		}
	}
	if !r.isCalled(command, strings.TrimLeft(flag, "-")) {
		r.Unfinished = append(r.Unfinished, "commands.txt: give a value that the flag takes: "+line+"=VALUE")
	}
	return ""
}

// routes lists what the server's own description has, with any status: what a
// request must hold is for a person to add.
func (r *Running) routes(ctx context.Context) (lines []string, err error) {
	s := &server{base: r.API, token: r.Token, words: map[string]string{}}
	status, text, err := s.ask(ctx, route{method: http.MethodGet, path: "/openapi.json"})
	var description struct {
		Paths map[string]map[string]json.RawMessage
	}
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("GET /openapi.json answers %d", status)
	}
	if err == nil {
		err = json.Unmarshal([]byte(text), &description)
	}
	if err != nil {
		return nil, err
	}
	known := parseRoutes(r.listed["routes.txt"])
	for path, operations := range description.Paths {
		for method := range operations {
			new := route{method: strings.ToUpper(method), path: path}
			if !slices.ContainsFunc(known, func(k route) bool { return k.method == new.method && shape(k.path) == shape(path) }) {
				lines = append(lines, "- "+new.String())
			}
		}
	}
	slices.Sort(lines)
	return lines, nil
}

// shape is a path without the names of its parameters.
func shape(path string) string { return regexp.MustCompile(`\{\w+\}`).ReplaceAllString(path, "{}") }

// Extend adds lines to the lists in a folder, by file name.
func Extend(folder string, lists map[string][]string) error {
	for name, added := range lists {
		lines, err := Read(folder, name)
		if err != nil {
			return err
		}

		text := strings.Join(append(lines, added...), "\n") + "\n"
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// isCalled reports whether calls.txt pins a flag, as it does those that work only together with other arguments.
func (r *Running) isCalled(command, flag string) bool {
	return slices.ContainsFunc(r.listed["calls.txt"], func(call string) bool {
		return strings.HasPrefix(call, command+" ") && strings.Contains(call, " --"+flag+"=")
	})
}
