// Package envfile reads variables from a file with the syntax of systemd's EnvironmentFile=
// (systemd.exec(5)). A value that systemd accepts has the same bytes here, so that a command and
// the service agree on a secret. Messages never quote the file, which holds secrets.
package envfile

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/fjord-media/fjord/internal/base/textfile"
)

// Variable is one assignment.
type Variable struct {
	Name, Value string
}

// Warning is about a line that probably does not do what its author meant.
type Warning struct {
	Line int
	Text string
	// Systemd marks what Parse reads as it was meant, but systemd does not.
	Systemd bool
}

// File is what Parse has read.
type File struct {
	Variables []Variable // in order; the last one of a name counts
	Warnings  []Warning
}

const (
	blanks        = " \t"
	byteOrderMark = "\ufeff"
)

var (
	validName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
	exported  = regexp.MustCompile(`^export[ \t]+`)
)

// mistakes are patterns in the unquoted part of a value, which keeps them as systemd does.
var mistakes = []struct {
	pattern *regexp.Regexp
	text    string
}{
	{regexp.MustCompile(`[ \t]#`), "includes the comment after it. Put comments on lines of their own"},
	{regexp.MustCompile(`\$[({]|^\$[A-Z_]+$`), "is taken literally: variables and commands are not expanded"},
	{regexp.MustCompile(`[ \t](FJ|JF)_\w+=`), "includes the next assignment. Put each variable on a line of its own"},
	{regexp.MustCompile(`^[“”„‘’]`), "includes its typographic quotes. Use straight ones"},
}

// Parse reads a file. Beyond systemd, it accepts a byte-order mark, UTF-16 and "export".
// An error begins with the number of its line.
func Parse(data []byte) (File, error) {
	p := &parser{line: 1}
	p.decode(data)
	if at := strings.IndexByte(p.rest, 0); at >= 0 {
		return File{}, fmt.Errorf("line %d has a NUL byte, as in UTF-16 without a byte-order mark. Save the file as UTF-8", 1+strings.Count(p.rest[:at], "\n"))
	}
	for p.rest != "" {
		if err := p.assignment(); err != nil {
			return File{}, err
		}
	}
	return p.file, nil
}

type parser struct {
	rest   string
	line   int  // of the beginning of rest
	marked bool // the file began with the mark of UTF-8, which systemd takes for part of a name
	file   File
}

func (p *parser) decode(data []byte) {
	if textfile.IsUTF16(data) {
		p.warn(Warning{1, "systemd cannot read UTF-16. Save the file as UTF-8", true})
	}

	p.marked = bytes.HasPrefix(data, []byte(byteOrderMark))
	p.rest = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(textfile.Decode(data)))
}

func (p *parser) warn(w Warning) { p.file.Warnings = append(p.file.Warnings, w) }

// next consumes one byte. The end of the file reads as a line break.
func (p *parser) next() byte {
	if p.rest == "" {
		return '\n'
	}
	c := p.rest[0]
	p.rest = p.rest[1:]
	if c == '\n' {
		p.line++
	}
	return c
}

// assignment consumes one line, and those that its value continues on.
func (p *parser) assignment() error {
	first := p.line
	line, _, _ := strings.Cut(p.rest, "\n")
	text := strings.Trim(line, blanks+byteOrderMark) // concatenated files have a mark on any line
	name, _, assigns := strings.Cut(text, "=")
	comment := text == "" || text[0] == '#' || text[0] == ';'
	if comment || !assigns {
		if !comment {
			p.warn(Warning{first, "ignored, because it is not NAME=value", false})
		}
		p.rest = p.rest[len(line):]
		p.next()
		return nil
	}
	p.rest = p.rest[strings.IndexByte(line, '=')+1:]
	value, unquoted, closed := p.value()
	if !closed {
		return fmt.Errorf("line %d opens a quote that is never closed", first)
	}
	plain := strings.TrimRight(exported.ReplaceAllString(name, ""), blanks)
	switch {
	case !validName.MatchString(plain):
		p.warn(Warning{first, "ignored, because the name before = may have only letters, digits and underscores", false})
		return nil
	case !utf8.ValidString(value):
		return fmt.Errorf("line %d: the value of %s is not UTF-8. Save the file as UTF-8", first, plain)
	case exported.MatchString(name):
		p.warn(Warning{first, `systemd ignores ` + plain + `. Remove "export"`, true})
	case first == 1 && p.marked, strings.HasPrefix(line, byteOrderMark):
		p.warn(Warning{first, "systemd ignores " + plain + ". Save the file without a byte-order mark", true})
	}
	for _, m := range mistakes {
		if m.pattern.MatchString(unquoted) {
			p.warn(Warning{first, "the value of " + plain + " " + m.text, false})
		}
	}
	p.file.Variables = append(p.file.Variables, Variable{plain, value})
	return nil
}

// value consumes any quoted parts, and then the unquoted rest of the line. Blanks before each
// part are dropped. unquoted is that rest with the blanks before it.
func (p *parser) value() (value, unquoted string, closed bool) {
	var text []byte
	for {
		before := p.rest
		p.rest = strings.TrimLeft(p.rest, blanks)
		if !strings.HasPrefix(p.rest, `"`) && !strings.HasPrefix(p.rest, "'") {
			gap := before[:len(before)-len(p.rest)]
			rest := p.unquoted()
			return string(text) + rest, gap + rest, true
		}
		if text, closed = p.quoted(text); !closed {
			return "", "", false
		}
	}
}

// quoted appends a quoted part to text.
func (p *parser) quoted(text []byte) (_ []byte, closed bool) {
	quote := p.next()
	for p.rest != "" {
		c := p.next()
		if c == quote {
			return text, true
		}
		if c == '\\' && quote == '"' {
			c = p.next()
			if c == '\n' {
				continue
			}
			if !strings.ContainsRune("\"\\`$", rune(c)) {
				text = append(text, '\\')
			}
		}
		text = append(text, c)
	}
	return nil, false
}

// unquoted consumes the rest of the line, without its trailing blanks.
func (p *parser) unquoted() string {
	var text []byte
	escaped := 0 // blanks up to here stay
	for c := p.next(); c != '\n'; c = p.next() {
		if c != '\\' {
			text = append(text, c)
			continue
		}
		if c = p.next(); c != '\n' {
			text = append(text, c)
		}
		escaped = len(text)
	}
	return string(text[:escaped]) + strings.TrimRight(string(text[escaped:]), blanks)
}
