// Typecheck reports the type errors of packages and their tests on another platform. It needs a
// fraction of the time of go vet, which first compiles every dependency for that platform.
//
//	typecheck GOOS/GOARCH [build flags] packages
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: typecheck GOOS/GOARCH [build flags] packages")
		os.Exit(2)
	}
	if err := typecheck("", os.Args[1], os.Args[2:]); err != nil {
		fmt.Fprintf(os.Stderr, "%s:\n%v\n", os.Args[1], err)
		os.Exit(1)
	}
}

// listed is a package in the output of go list.
type listed struct {
	ImportPath string // "p [q.test]" for the variant of p in the test program of q
	Dir        string
	GoFiles    []string
	ImportMap  map[string]string
	DepOnly    bool
}

func typecheck(dir, platform string, args []string) error {
	goos, goarch, _ := strings.Cut(platform, "/")
	cmd := exec.Command("go", append([]string{"list", "-deps", "-test", "-json=ImportPath,Dir,GoFiles,ImportMap,DepOnly"}, args...)...)
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	cmd.Env = append(os.Environ(), "GOOS="+goos, "GOARCH="+goarch, "CGO_ENABLED=0")
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("go list: %w", err)
	}
	c := checker{set: token.NewFileSet(), sizes: types.SizesFor("gc", goarch), checked: map[string]*types.Package{"unsafe": types.Unsafe}}
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p listed
		if err := decoder.Decode(&p); err != nil {
			return err
		}
		if p.ImportPath != "unsafe" && !strings.HasSuffix(p.ImportPath, ".test") {
			c.check(p)
		}
	}
	if len(c.problems) > 0 {
		return errors.New(strings.Join(c.problems, "\n"))
	}
	return nil
}

type checker struct {
	set      *token.FileSet
	sizes    types.Sizes
	checked  map[string]*types.Package // go list prints a package after its dependencies
	problems []string
}

func (c *checker) check(p listed) {
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(c.set, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			c.report(err)
			continue
		}
		files = append(files, file)
	}
	config := types.Config{Importer: importer{c.checked, p.ImportMap}, Sizes: c.sizes, IgnoreFuncBodies: p.DepOnly, Error: c.report}
	path, _, _ := strings.Cut(p.ImportPath, " ")
	c.checked[p.ImportPath], _ = config.Check(path, c.set, files, nil) // report has the errors
}

// report keeps an error once, although a file belongs to several variants of its package.
func (c *checker) report(err error) {
	if !slices.Contains(c.problems, err.Error()) {
		c.problems = append(c.problems, err.Error())
	}
}

type importer struct {
	checked  map[string]*types.Package
	variants map[string]string
}

func (i importer) Import(path string) (*types.Package, error) {
	if variant, ok := i.variants[path]; ok {
		path = variant
	}
	if p := i.checked[path]; p != nil {
		return p, nil
	}
	return nil, errors.New("not in the output of go list")
}
