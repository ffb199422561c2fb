// Package panics builds a server in which a test can make any function panic.
package panics

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

const module = "github.com/fjord-media/fjord/"

// Program is the instrumented server.
type Program struct {
	Binary string
	// Functions are named like sfu/transport.Socket.demux. The index is the number of a function.
	Functions []string
}

// Build compiles the server with an overlay that calls point.Enter at the start of each function.
// It leaves out generated code, and package run, which is the mechanism under test.
func Build(t testing.TB) *Program {
	t.Helper()
	folder := t.TempDir()
	p := &Program{Binary: filepath.Join(folder, "fjord")}
	replaced := map[string]string{}
	const format = `{{$p := .}}{{range .GoFiles}}{{$p.ImportPath}} {{$p.Dir}}/{{.}}{{"\n"}}{{end}}`
	for line := range strings.Lines(goCommand(t, "list", "-tags", "nomsgpack", "-deps", "-f", format, "./cmd/fjord")) {
		pkg, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		pkg, ours := strings.CutPrefix(pkg, module)
		if !ours || pkg == "internal/base/run" {
			continue
		}
		source, err := p.instrument(pkg, file)
		check(t, err)
		if source != nil {
			replaced[file] = filepath.Join(folder, fmt.Sprint(len(replaced), ".go"))
			check(t, os.WriteFile(replaced[file], source, 0o600))
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replaced})
	check(t, err)
	path := filepath.Join(folder, "overlay.json")
	check(t, os.WriteFile(path, overlay, 0o600))
	unoptimized := "-gcflags=" + module + "...=-N -l -dwarf=false" // halves the time of the compiler
	goCommand(t, "build", unoptimized, "-trimpath", "-buildvcs=false", "-tags", "nomsgpack", "-ldflags=-s -w", "-overlay", path, "-o", p.Binary, "./cmd/fjord")
	return p
}

// instrument returns a file with the calls, or nil if it gets none. All lines keep their numbers, so stacks point into the real source.
func (p *Program) instrument(pkg, file string) ([]byte, error) {
	source, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	set := token.NewFileSet()
	syntax, err := parser.ParseFile(set, file, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil || ast.IsGenerated(syntax) {
		return nil, err
	}
	var out bytes.Buffer
	copied, before := 0, len(p.Functions)
	insert := func(at token.Pos, text string) {
		offset := set.Position(at).Offset
		out.Write(source[copied:offset])
		out.WriteString(text)
		copied = offset
	}
	insert(syntax.Name.End(), `; import panicpoint "`+module+`internal/testkit/panics/point"`)
	for _, decl := range syntax.Decls {
		if f, ok := decl.(*ast.FuncDecl); ok && f.Body != nil {
			insert(f.Body.Lbrace+1, fmt.Sprintf(" panicpoint.Enter(%d);", len(p.Functions)))
			p.Functions = append(p.Functions, pkg+"."+nameOf(f))
		}
	}
	if len(p.Functions) == before {
		return nil, nil
	}
	return append(out.Bytes(), source[copied:]...), nil
}

func nameOf(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return f.Name.Name
	}
	receiver, _, _ := strings.Cut(strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*"), "[")
	return receiver + "." + f.Name.Name
}

func goCommand(t testing.TB, args ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir, cmd.Env, cmd.Stderr = testkit.Root(t), append(os.Environ(), "CGO_ENABLED=0"), &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go %s: %v\n%s", args[0], err, &stderr)
	}
	return string(out)
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
