package cli

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/fjord-media/fjord/config"
	"github.com/fjord-media/fjord/epmd"
)

// runMan prints the manual page, in the man macros. It carries no date, so
// that the same source makes the same page.
func runMan(c call) int {
	writeManual(c)
	return exitOK
}

func writeManual(c call) {
	p := func(format string, args ...any) { _, _ = fmt.Fprintf(c.stdout, format, args...) }
	p(".TH FJORD 1 \"\" \"Fjord %s\" \"Fjord\"\n", roff(c.version))
	p(".SH NAME\nfjord \\- media server cluster over Erlang distribution\n")
	p(".SH SYNOPSIS\n.B fjord\n.RI [ command ]\n.RI [ arguments ]\n")
	p(".SH DESCRIPTION\nFjord serves WebRTC rooms, alone or as a member of an Erlang cluster. It takes the place of Fishjam 0.6.\n")
	p("Without a command it runs the server. The server is configured by variables, or by flags of the same names.\n")
	p("Without\n.B FJ_SERVER_API_TOKEN\nit starts in development mode: token \"development\", port 5002, loopback only.\n")
	p(".SH COMMANDS\n")
	for _, c := range commands() {
		p(".TP\n.B %s\n%s\n", roff(strings.TrimSpace(c.name+" "+c.args)), roff(c.summary))
		if own := ownFlags(c.name); len(own) > 0 {
			p(".RS\n")
			for _, f := range own {
				p(".TP\n.B %s\n%s\n", roff(f.String()), roff(f.doc))
			}
			p(".RE\n")
		}
	}
	p(".SH VARIABLES\nA flag wins over its variable. Other users of the machine can read flags: keep secrets in variables or files.\n")
	var group config.Group
	for _, v := range config.Variables() {
		if v.Group != group {
			group = v.Group
			p(".SS %s\n", roff(string(group)))
		}
		p(".TP\n.BR %s \", \" \\-\\-%s\n%s\n.br\nType: %s. Default: %s.\n", roff(v.Name), roff(v.Flag()), markedRoff(v.Doc), markedRoff(v.Type), markedRoff(v.Default))
	}
	p(".SH PORT MAPPER\n.nf\n%s.fi\n", roff(epmd.Usage()))
	p(".SH EXIT STATUS\n0: done, or the server has ended as it was told. 1: something went wrong. 2: the command line was not understood.\n")
	p(".SH SIGNALS\nSIGTERM and SIGINT end the server, after the calls that\n.B FJ_DRAIN_TIMEOUT\nleaves time for; a second one ends them at once.\n")
	p(".SH SEE ALSO\nhttps://github.com/fjord\\-media/fjord\n")
}

// roff escapes text for troff: no line of it is taken for a request.
func roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`).Replace(text)
	return regexp.MustCompile(`(?m)^([.'])`).ReplaceAllString(text, `\&$1`)
}

// markedRoff sets what stands between backticks in bold.
func markedRoff(text string) string {
	text = regexp.MustCompile(`\[([^\]]*)\]\([^)]*\)`).ReplaceAllString(text, "$1") // links
	return regexp.MustCompile("`([^`]*)`").ReplaceAllString(roff(text), `\fB$1\fR`)
}
