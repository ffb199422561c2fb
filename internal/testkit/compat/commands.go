package compat

import (
	"fmt"
	"slices"
	"strings"
)

// CheckCommands has each command parse its flags. All of them end in a request for
// help, so that nothing is done; epmd, whose options are Erlang's, is given a
// question for the port mapper on epmdPort, which belongs to the test.
func CheckCommands(run Program, epmdPort string, lines []string) []Result {
	var results []Result
	flags := map[string][]string{}
	var order []string
	for _, line := range lines {
		command, flag, _ := strings.Cut(line, " ")
		if !slices.Contains(order, command) {
			order = append(order, command)
		}
		if flag != "" {
			flags[command] = append(flags[command], flag)
		}
	}
	for _, command := range order {
		if output, status := run(nil, "help", command); status != 0 {
			results = append(results, Result{command, fmt.Sprintf("there is no command %s any more: %s", command, strings.TrimSpace(output))})
			continue
		}
		results = append(results, Result{Name: command})
		if command == "epmd" {
			results = append(results, checkEPMD(run, epmdPort, flags[command])...)
			continue
		}
		results = append(results, checkFlags(run, command, flags[command])...)
	}
	return results
}

// operands are the arguments that a command requires even with --help.
var operands = map[string][]string{"loadtest": {"http://localhost:5002"}}

func checkFlags(run Program, command string, flags []string) []Result {
	accepted := func(flags ...string) (string, bool) {
		output, status := run(nil, slices.Concat([]string{command}, flags, []string{"--help"}, operands[command])...)
		return strings.TrimSpace(output), status == 0
	}
	_, all := accepted(flags...)
	var results []Result
	for _, flag := range flags {
		name, _, _ := strings.Cut(flag, "=")
		r := Result{Name: command + " " + name}
		if !all {
			if output, ok := accepted(flag); !ok {
				r.Broken = fmt.Sprintf("command %s does not take %s any more: %s", command, flag, output)
			}
		}
		results = append(results, r)
	}
	return results
}

// checkEPMD gives epmd one option at a time.
func checkEPMD(run Program, port string, options []string) []Result {
	var results []Result
	for _, option := range options {
		args := []string{"epmd", "-port", port}
		words := strings.SplitN(option, " ", 2)
		if words[0] != "-port" {
			args = append(args, words...)
		}
		if !slices.Contains([]string{"-names", "-dump", "-started", "-kill", "-stop"}, words[0]) {
			args = append(args, "-names") // else it would serve
		}
		r := Result{Name: "epmd " + words[0]}
		if output, _ := run(nil, args...); strings.Contains(output, "Usage: ") {
			complaint, _, _ := strings.Cut(output, "\n")
			r.Broken = fmt.Sprintf("epmd does not take %s any more: %s", option, complaint)
		}
		results = append(results, r)
	}
	return results
}

// CheckCalls runs command lines that are to end with status 0.
func CheckCalls(run Program, lines []string) []Result {
	var results []Result
	for _, line := range lines {
		r := Result{Name: "fjord " + line}
		if output, status := run(nil, strings.Fields(line)...); status != 0 {
			r.Broken = fmt.Sprintf("fjord %s ends with status %d: %s", line, status, strings.TrimSpace(output))
		}
		results = append(results, r)
	}
	return results
}
