package config

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"
)

// flagValue is the flag of one variable; it keeps the text it is given.
type flagValue struct {
	into     map[string]string
	variable Variable
}

func (f flagValue) Set(text string) error { f.into[f.variable.Name] = text; return nil }
func (f flagValue) String() string        { return "" }
func (f flagValue) IsBoolFlag() bool      { return f.variable.Boolean }

func flagSet(into map[string]string) *flag.FlagSet {
	set := flag.NewFlagSet("fjord", flag.ContinueOnError)
	set.SetOutput(io.Discard)
	for _, v := range Variables() {
		set.Var(flagValue{into: into, variable: v}, v.Flag(), v.Doc)
	}
	return set
}

// parseFlags fills r.flags. It returns flag.ErrHelp when help is asked for;
// any other mistake becomes a problem.
func (r *reader) parseFlags(args []string) error {
	set := flagSet(r.flags)
	if err := set.Parse(args); err != nil {
		if errors.Is(err, flag.ErrHelp) {
			return err
		}
		r.problem("flags", err.Error()+".", "see the list of flags: fjord help serve")
		return nil
	}
	if set.NArg() > 0 {
		r.problem("flags", fmt.Sprintf("Unexpected argument %q.", set.Arg(0)), "write a flag's value after an equals sign, such as --dist-enabled=true")
	}
	return nil
}

// common are the variables that most users set, as docs/reference/config.md has them by task.
func common() []string {
	return []string{
		"FJ_SERVER_API_TOKEN", "FJ_DOMAIN", "FJ_IP", "FJ_HOST", "FJ_CHECK_ORIGIN", "FJ_WEBRTC_TURN_IP", "FJ_WEBRTC_TURN_LISTEN_IP", "FJ_WEBRTC_TURN_PORT_RANGE",
		"FJ_DIST_ENABLED", "FJ_DIST_MODE", "FJ_DIST_NODE_NAME", "FJ_DIST_NODES", "FJ_DIST_COOKIE", "FJ_DIST_MIN_PORT", "FJ_METRICS_IP", "FJ_DRAIN_TIMEOUT",
	}
}

// WriteFlags explains the flags of the named variables. When none is named it explains
// all: those that most users set first, the others by group, and those that name a file
// with a secret together with the secret.
func WriteFlags(w io.Writer, names ...string) error {
	var text strings.Builder
	if len(names) > 0 {
		for _, v := range Variables() {
			if slices.Contains(names, v.Name) {
				describeFlag(&text, v)
			}
		}
		_, err := io.WriteString(w, text.String())
		return err
	}
	text.WriteString("Most used:\n\n")
	all := slices.DeleteFunc(Variables(), func(v Variable) bool { return v.read == nil && strings.HasSuffix(v.Name, "_FILE") })
	for _, name := range common() {
		describeFlag(&text, all[slices.IndexFunc(all, func(v Variable) bool { return v.Name == name })])
	}
	var group Group
	for _, v := range all {
		if slices.Contains(common(), v.Name) {
			continue
		}
		if v.Group != group {
			group = v.Group
			fmt.Fprintf(&text, "\n%s:\n\n", group)
		}
		describeFlag(&text, v)
	}
	_, err := io.WriteString(w, text.String())
	return err
}

func describeFlag(w *strings.Builder, v Variable) {
	file := ""
	if v.HasFile {
		file = fmt.Sprintf(" Or --%s-file=<path>.", v.Flag())
	}
	fmt.Fprintf(w, "  --%s=<%s>  %s\n", v.Flag(), plainText(v.Type), v.Name)
	fold(w, fmt.Sprintf("%s. Default: %s.%s", v.Summary(), plainText(v.Default), file))
}

// fold writes an indented paragraph.
func fold(w *strings.Builder, text string) {
	const indent, width = 8, 100
	at := 0 // of the line; 0: there is none yet
	for word := range strings.FieldsSeq(text) {
		length := 1 + utf8.RuneCountInString(word)
		if at == 0 || at+length > width {
			if at > 0 {
				w.WriteByte('\n')
			}
			w.WriteString(strings.Repeat(" ", indent-1))
			at = indent - 1
		}
		w.WriteString(" " + word)
		at += length
	}
	w.WriteByte('\n')
}
