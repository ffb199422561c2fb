package envfile

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
)

// values are the right sides of assignments, and what systemd makes of them.
var values = map[string]string{
	``:                      "",
	`k7$Qz9-mP2x4Lw8RtB`:    "k7$Qz9-mP2x4Lw8RtB",
	"  a  b \t":             "a  b",
	`a#b;c=d`:               "a#b;c=d",
	`it's "x"`:              `it's "x"`,
	`a\\b\n\ `:              `a\bn `,
	"a \\\n  b":             "a   b",
	`'a\"b $c' `:            `a\"b $c`,
	"'a\n#b'":               "a\n#b",
	`" a # b "`:             " a # b ",
	"\"\\\"\\\\\\$\\`\\n\"": "\"\\$`\\n",
	"\"a\\\nb\"":            "ab",
	`"a" 'b' c`:             "abc",
	"grüße":                 "grüße",
}

func TestValues(t *testing.T) {
	for text, want := range values {
		f, err := Parse([]byte("; one\n # two \\\n\n A =" + text + "\nB=last"))
		if err != nil || len(f.Warnings) > 0 || !slices.Equal(f.Variables, []Variable{{"A", want}, {"B", "last"}}) {
			t.Errorf("%q: %+v, %v", text, f, err)
		}
	}
}

func TestFilesAsUsersSaveThem(t *testing.T) {
	const clean = "A=ü\n# note\nB=\"x y\"\nC=1\\\n2\n"
	utf16 := func(order unicode.Endianness) string {
		text, _ := unicode.UTF16(order, unicode.UseBOM).NewEncoder().String(strings.ReplaceAll(clean, "\n", "\r\n"))
		return text
	}
	for name, c := range map[string]struct {
		text     string
		warnings int // that systemd reads it differently
	}{
		"CRLF":                 {strings.ReplaceAll(clean, "\n", "\r\n"), 0},
		"CR":                   {strings.ReplaceAll(clean, "\n", "\r"), 0},
		"no final line break":  {strings.TrimSpace(clean), 0},
		"Latin-1 in a comment": {"# gr\xfc\xdfe\n" + clean, 0},
		"BOM before a comment": {byteOrderMark + "# note\n" + clean, 0},
		"BOM":                  {byteOrderMark + clean, 1},
		"UTF-16LE":             {utf16(unicode.LittleEndian), 1},
		"UTF-16BE":             {utf16(unicode.BigEndian), 1},
		"export":               {"export " + strings.ReplaceAll(clean, "B=", "  export\tB="), 2},
	} {
		f, err := Parse([]byte(c.text))
		if err != nil || !slices.Equal(f.Variables, []Variable{{"A", "ü"}, {"B", "x y"}, {"C", "12"}}) {
			t.Errorf("%s: %+v, %v", name, f, err)
		}
		if len(f.Warnings) != c.warnings || slices.ContainsFunc(f.Warnings, func(w Warning) bool { return !w.Systemd }) {
			t.Errorf("%s: %+v", name, f.Warnings)
		}
	}
}

func TestMistakesNameTheirLine(t *testing.T) {
	for line, want := range map[string]string{
		`A=sesame # my token`:   "line 4: the value of A includes the comment",
		`A="sesame" # my token`: "line 4: the value of A includes the comment",
		`A= # sesame`:           "line 4: the value of A includes the comment",
		`A=$(sesame)`:           "line 4: the value of A is taken literally",
		`A=sesame FJ_PORT=1`:    "line 4: the value of A includes the next assignment",
		`A=“sesame”`:            "line 4: the value of A includes its typographic quotes",
		`A: sesame`:             "line 4: ignored, because it is not NAME=value",
		`set A=sesame`:          "line 4: ignored, because the name",
		`A="sesame`:             "line 4 opens a quote",
		"A=sesame\xfc":          "line 4: the value of A is not UTF-8",
		"A\x00=\x00":            "line 4 has a NUL byte",
	} {
		f, err := Parse([]byte("# note\r\nB='1\n2'\n" + line + "\nC=3\n"))
		got := fmt.Sprint(err)
		if len(f.Warnings) == 1 {
			got = fmt.Sprintf("line %d: %s", f.Warnings[0].Line, f.Warnings[0].Text)
		}
		if !strings.HasPrefix(got, want) || strings.Contains(got, "sesame") {
			t.Errorf("%q: %s", line, got)
		}
	}
}

// Whatever Parse accepts can be put into an environment, and reads the same when written in quotes.
func FuzzParse(f *testing.F) {
	for text := range values {
		f.Add([]byte("export A=" + text + "\r\n"))
	}
	f.Add([]byte("\xff\xfeA\x00=\x001\x00"))
	f.Fuzz(func(t *testing.T, data []byte) {
		file, err := Parse(data)
		if err != nil {
			return
		}
		var written strings.Builder
		for _, v := range file.Variables {
			if !validName.MatchString(v.Name) || !utf8.ValidString(v.Value) || strings.Contains(v.Value, "\x00") {
				t.Fatalf("accepted %q", v)
			}
			fmt.Fprintf(&written, "%s=\"%s\"\n", v.Name, strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(v.Value))
		}
		again, err := Parse([]byte(written.String()))
		if err != nil || len(again.Warnings) > 0 || !slices.Equal(again.Variables, file.Variables) {
			t.Fatalf("%q reads as %+v, %v", &written, again, err)
		}
	})
}
