package testkit

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// notRun are documented commands that no test types, and why.
var notRun = []struct {
	command *regexp.Regexp
	why     string
}{
	{regexp.MustCompile(`^((FJORD_\w+=\S+ )*(make (test|verify|interop)|go test .*)|go run \./internal/testkit/suites .*)$`), "runs the tests themselves"},
	{regexp.MustCompile(`^(make bench(-quality|-latency)?|.*/run\.sh)( .*)?$`), "prints figures, and takes minutes of a quiet machine"},
	{regexp.MustCompile(`^eval .*/otp/trees\.sh `), "fetches other releases of OTP"},
}

// languages are those of fenced blocks: true for commands.
var languages = map[string]bool{
	"sh": true, "console": true,
	"text": false, "env": false, "yaml": false, "json": false, "go": false, "erlang": false, "elixir": false, "js": false, "nginx": false, "ini": false,
	"ts": false, "python": false, "html": false, "mermaid": false,
}

// place is a section of a document.
type place struct{ page, heading string }

// Each command of the documentation is run by a test, or it says above why not;
// and each test that reads the documentation finds what it runs.
func TestEveryCommandIsRun(t *testing.T) {
	run, excused := docCalls(t), make([]bool, len(notRun))
	for _, page := range pages(t) {
		text, err := os.ReadFile(filepath.Join(Root(t), page))
		if err != nil {
			t.Fatal(err)
		}
		checkLanguages(t, page, string(text))
		byHeading := map[string][]string{}
		for _, s := range Sections(string(text)) {
			byHeading[s.Heading] = append(byHeading[s.Heading], s.Commands...)
		}
		for _, heading := range slices.Sorted(maps.Keys(byHeading)) {
			commands, at := byHeading[heading], place{page, heading}
			if calls := run[at]; len(calls) > 0 {
				for _, c := range calls {
					if c.commands != len(commands) {
						t.Errorf("%s, %q has %d commands; %s runs %d", page, heading, len(commands), c.position, c.commands)
					}
				}
				delete(run, at)
				continue
			}
			for _, c := range commands {
				if i := excuse(c); i >= 0 {
					excused[i] = true
				} else {
					t.Errorf("%s, %q: no test runs this command (see Doc): %s", page, heading, c)
				}
			}
		}
	}
	for at, calls := range run {
		t.Errorf("%s reads %s, %q, where there are no commands", calls[0].position, at.page, at.heading)
	}
	for i, used := range excused {
		if !used {
			t.Errorf("notRun has commands that are in no document, or that a test runs: %v", notRun[i].command)
		}
	}
}

// excuse is the place in notRun of what says why a command is not run; -1: none.
func excuse(command string) int {
	for i, n := range notRun {
		if n.command.MatchString(command) {
			return i
		}
	}
	return -1
}

// pages are the documents that users read, from the root.
func pages(t *testing.T) []string {
	t.Helper()
	var list []string
	walk(t, func(path string) {
		folder, _, _ := strings.Cut(path, "/")
		if strings.HasSuffix(path, ".md") && (folder == path || slices.Contains([]string{"docs", "client", "compose", "examples"}, folder)) {
			list = append(list, path)
		}
	})
	return list
}

// walk goes through the files of the repository.
func walk(t *testing.T, visit func(path string)) {
	t.Helper()
	root := Root(t)
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, base := filepath.ToSlash(strings.TrimPrefix(path, root+string(filepath.Separator))), d.Name()
		if d.IsDir() {
			if path != root && (strings.HasPrefix(base, ".") || slices.Contains([]string{"bin", "build", "testdata", "node_modules"}, base)) {
				return filepath.SkipDir
			}
			return nil
		}
		visit(name)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

var fences = regexp.MustCompile("(?m)^ *```(.*)$")

// checkLanguages: a block in a language that is not known here might have
// commands that go unnoticed.
func checkLanguages(t *testing.T, page, text string) {
	t.Helper()
	for i, fence := range fences.FindAllStringSubmatch(text, -1) {
		if _, known := languages[fence[1]]; i%2 == 0 && !known {
			t.Errorf("%s: a block begins with ```%s; commands are in sh, output in text", page, fence[1])
		}
	}
}

// docCall is a call of Doc in a test.
type docCall struct {
	position string
	commands int
}

// docCalls finds the calls of Doc in all tests, whatever tags they need.
func docCalls(t *testing.T) map[place][]docCall {
	t.Helper()
	found := map[place][]docCall{}
	set := token.NewFileSet()
	walk(t, func(path string) {
		if !strings.HasSuffix(path, "_test.go") {
			return
		}
		text, err := os.ReadFile(filepath.Join(Root(t), path))
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(text), "testkit.Doc(") {
			return
		}
		file, err := parser.ParseFile(set, path, text, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok && isDoc(call) {
				at, c, err := literals(call)
				c.position = set.Position(call.Pos()).String()
				if err != nil {
					t.Errorf("%s: %v", c.position, err)
				}
				found[at] = append(found[at], c)
			}
			return true
		})
	})
	return found
}

func isDoc(call *ast.CallExpr) bool {
	f, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || f.Sel.Name != "Doc" {
		return false
	}
	pkg, ok := f.X.(*ast.Ident)
	return ok && pkg.Name == "testkit"
}

// literals are the arguments of a call of Doc behind the first.
func literals(call *ast.CallExpr) (at place, c docCall, err error) {
	if len(call.Args) != 4 {
		return at, c, fmt.Errorf("Doc wants a page, a heading and a number")
	}
	var values []string
	for _, a := range call.Args[1:] {
		l, ok := a.(*ast.BasicLit)
		if !ok {
			return at, c, fmt.Errorf("the arguments of Doc have to be literals")
		}
		value := l.Value
		if l.Kind == token.STRING {
			if value, err = strconv.Unquote(value); err != nil {
				return at, c, err
			}
		}
		values = append(values, value)
	}
	c.commands, err = strconv.Atoi(values[2])
	return place{values[0], values[1]}, c, err
}

// What documents say to run with make, in text or blocks, is in the Makefile.
func TestDocumentedMakeTargetsExist(t *testing.T) {
	makefile, err := os.ReadFile(filepath.Join(Root(t), "Makefile"))
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range pages(t) {
		text, err := os.ReadFile(filepath.Join(Root(t), page))
		if err != nil {
			t.Fatal(err)
		}
		for _, typed := range regexp.MustCompile("(?m)(?:`|^    |&& )make ([a-z][a-z -]*)").FindAllStringSubmatch(string(text), -1) {
			for target := range strings.FieldsSeq(typed[1]) {
				suite, isSoak := strings.CutPrefix(target, "soak-")
				listed := isSoak && regexp.MustCompile(`addprefix soak-,(.* )?`+suite+`[ )]`).Match(makefile)
				if !listed && !strings.Contains(string(makefile), "\n"+target+":") {
					t.Errorf("%s: there is no make %s", page, target)
				}
			}
		}
	}
}
