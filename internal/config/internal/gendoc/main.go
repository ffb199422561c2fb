// Command gendoc writes the tables of variables in docs/reference/config.md from the table
// in package config. Its argument is the repository's root.
package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/fjord-media/fjord/internal/config"
)

func main() {
	root := "."
	if len(os.Args) > 1 {
		root = os.Args[1]
	}
	if err := generate(filepath.Join(root, "docs", "reference", "config.md")); err != nil {
		fmt.Fprintln(os.Stderr, "gendoc:", err)
		os.Exit(1)
	}
}

func generate(path string) error {
	page, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	text, ok := config.ReplaceTable(string(page))
	if !ok {
		return fmt.Errorf("%s lacks the lines %q and %q", path, config.MarkBegin, config.MarkEnd)
	}
	return os.WriteFile(path, []byte(text), 0o644)
}
