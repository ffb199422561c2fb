package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
)

// inProcess returns the test functions and helpers of a package that run the product in the test's
// process, also with FJORD_LAB=real. They use simlab.Simulate or the file component's Go type, and not
// simlab.Run, directly or through other functions of the package.
func inProcess(dir string) (map[string]bool, error) {
	files, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	if err != nil {
		return nil, err
	}
	users := map[string][]string{} // a name → the functions that mention it
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for _, declaration := range file.Decls {
			if f, ok := declaration.(*ast.FuncDecl); ok && f.Recv == nil {
				for _, used := range mentions(f.Body) {
					users[used] = append(users[used], f.Name.Name)
				}
			}
		}
	}
	own := reaching(users, "simlab.Simulate", "simlab.SimulateFrom", "file.Kind")
	for name := range reaching(users, "simlab.Run", "simlab.Subtest") {
		delete(own, name)
	}
	return own, nil
}

// mentions lists the names in a function's body, such as helper and simlab.Run.
func mentions(body ast.Node) []string {
	var list []string
	ast.Inspect(body, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Ident:
			list = append(list, n.Name)
		case *ast.SelectorExpr:
			if x, ok := n.X.(*ast.Ident); ok {
				list = append(list, x.Name+"."+n.Sel.Name)
				return false
			}
		}
		return true
	})
	return list
}

// reaching returns the functions from which a chain of mentions leads to one of the names.
func reaching(users map[string][]string, names ...string) map[string]bool {
	found := map[string]bool{}
	for i := 0; i < len(names); i++ {
		for _, user := range users[names[i]] {
			if !found[user] {
				found[user] = true
				names = append(names, user)
			}
		}
	}
	return found
}
