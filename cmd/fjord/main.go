// Command fjord is the Fjord media server, and the tools that go with it:
// `fjord help` lists them.
package main

import (
	_ "embed"
	"os"

	"github.com/fjord-media/fjord/internal/cli"
)

// version is set by the linker (-X main.version=…); the Makefile does.
var version string

// archived has a tag and a commit where `git archive` has filled them in, as
// it does for the source archives of a release (.gitattributes).
//
//go:embed archived.txt
var archived string

// next is the number of the next release, which a build without a tag reports with its commit.
//
//go:embed next.txt
var next string

func main() { os.Exit(cli.Main(os.Args, cli.Version(version, archived, next))) }
