package goapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Module is a checkout with its packages compiled.
type Module struct {
	path     string
	packages []string          // that other modules can import, sorted
	exports  map[string]string // file of the compiler's export data, by package
	imports  types.Importer
}

// listed is what go list says of a package.
type listed struct {
	ImportPath, Name, Export string
	DepOnly                  bool
	GoFiles                  []string
	Module                   *struct{ Path, Dir string }
}

// Load compiles packages of the module in dir with the build tags. The patterns may also name
// packages of other modules that must be known, such as those that a list mentions.
func Load(dir, tags string, patterns ...string) (*Module, error) {
	args := append([]string{
		"list", "-e", "-trimpath", "-tags", tags, "-export", "-deps", "-json=ImportPath,Name,Export,DepOnly,GoFiles,Module",
	}, patterns...)
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command("go", args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0") // as the binary is built
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list in %s: %w\n%s", dir, err, stderr.Bytes())
	}
	m := &Module{exports: map[string]string{}}
	for d := json.NewDecoder(bytes.NewReader(out)); ; {
		var p listed
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, fmt.Errorf("go list in %s: %w", dir, err)
		}
		m.add(p, dir)
	}
	if len(m.packages) == 0 {
		return nil, fmt.Errorf("no packages to import in %s\n%s", dir, stderr.Bytes())
	}
	slices.Sort(m.packages)
	m.imports = importer.ForCompiler(token.NewFileSet(), "gc", m.open)
	return m, nil
}

func (m *Module) add(p listed, dir string) {
	if p.Export != "" {
		m.exports[p.ImportPath] = p.Export
	}
	if p.DepOnly || p.Module == nil || p.Module.Dir != dir {
		return
	}
	m.path = p.Module.Path
	if p.Name != "main" && len(p.GoFiles) > 0 && !isInternal(p.ImportPath) {
		m.packages = append(m.packages, p.ImportPath)
	}
}

// open is the importer's way to a package.
func (m *Module) open(path string) (io.ReadCloser, error) {
	if m.exports[path] == "" {
		return nil, fmt.Errorf("package %s is not there, or does not compile", path)
	}
	return os.Open(m.exports[path])
}

// short is a package's path within the module.
func (m *Module) short(path string) string {
	return strings.TrimPrefix(strings.TrimPrefix(path, m.path), "/")
}

// isInternal says whether programs of other modules cannot import path.
func isInternal(path string) bool { return slices.Contains(strings.Split(path, "/"), "internal") }
