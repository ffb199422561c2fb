package room

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// sourceNodes returns the syntax nodes of the files that match patterns, except those of tests.
func sourceNodes(t *testing.T, patterns ...string) (nodes []ast.Node) {
	t.Helper()
	for _, pattern := range patterns {
		paths, _ := filepath.Glob(pattern)
		if len(paths) == 0 {
			t.Fatalf("no file matches %s", pattern)
		}
		for _, path := range paths {
			if strings.HasSuffix(path, "_test.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			nodes = slices.AppendSeq(nodes, ast.Preorder(file))
		}
	}
	return nodes
}

func TestEveryActionIsRegistered(t *testing.T) {
	var found, registered []string
	for _, n := range sourceNodes(t, "*.go", "../rooms/*/*.go", "../roomactor/*.go") {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Name.Name == "action" && n.Recv != nil && types.ExprString(n.Recv.List[0].Type) != "IsAction" {
				found = append(found, types.ExprString(n.Recv.List[0].Type))
			}
		case *ast.TypeSpec:
			if s, ok := n.Type.(*ast.StructType); ok && slices.ContainsFunc(s.Fields.List, func(f *ast.Field) bool {
				return strings.HasSuffix(types.ExprString(f.Type), "IsAction")
			}) {
				found = append(found, n.Name.Name)
			}
		}
	}
	for _, kind := range ActionKinds() {
		registered = append(registered, kind.Type.Name())
	}
	slices.Sort(found)
	slices.Sort(registered)
	if !slices.Equal(found, registered) {
		t.Errorf("the actions are %v, but registry.go has %v", found, registered)
	}
}

// An error that is not declared would lose its identity between nodes.
func TestEveryErrorIsDeclared(t *testing.T) {
	values := func(patterns ...string) map[string]string {
		byName := map[string]string{}
		for _, n := range sourceNodes(t, patterns...) {
			if spec, ok := n.(*ast.ValueSpec); ok && strings.HasPrefix(spec.Names[0].Name, "Err") && len(spec.Values) > 0 {
				byName[spec.Names[0].Name] = types.ExprString(spec.Values[0])
			}
		}
		return byName
	}
	ofComponents, all := values("../component/*.go"), values("*.go", "../rules/admit/*.go", "../roomactor/*.go")
	delete(all, "ErrNotResumed") // the cause of a closed websocket, which no request returns
	delete(all, "ErrSilent")     // why a move has failed, which only its own node reads
	if all["ErrNotFound"] == "" {
		t.Fatal("the search misses the errors")
	}
	for name, value := range all {
		if alias, ok := strings.CutPrefix(value, "component."); ok {
			value = ofComponents[alias]
		}
		if !strings.HasPrefix(value, "roomerr.") {
			t.Errorf("%s is %s; declare it with roomerr.New", name, value)
		}
	}
}
