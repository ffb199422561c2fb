package cli

import (
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/fjord-media/fjord/internal/server"
)

// versionFrom takes the first that is known: what the linker was told, the
// source archive's, and Go's build information (`go install …@v1.2.3`, or the
// commit of a clone). The archive's comes before the last, which would name the
// commit of a repository that the archive was unpacked into.
func versionFrom(linked, archived string, info *debug.BuildInfo) string {
	if linked != "" {
		return linked
	}
	for line := range strings.FieldsSeq(archived) {
		if !strings.ContainsAny(line, "$%") { // else not filled in, or by a git that does not know the placeholder
			return line
		}
	}
	if info != nil && info.Main.Version != "" && info.Main.Version != "(devel)" {
		return info.Main.Version
	}
	return "dev"
}

// runVersion prints the version and what it was built with.
func runVersion(c call) int {
	_, _ = fmt.Fprintf(c.stdout, "fjord %s (compatible with Fishjam %s; %s %s/%s)\n", c.version, server.APIVersion, runtime.Version(), runtime.GOOS, runtime.GOARCH)
	return exitOK
}

// Version is the version of this program, however it was built. linked is what the linker
// has set, and archived is the content of the file that `git archive` fills in. next is the
// number of the next release.
func Version(linked, archived, next string) string {
	info, _ := debug.ReadBuildInfo()
	return numbered(versionFrom(linked, archived, info), strings.TrimSpace(next))
}

// untagged matches a commit as git names it, or as Go does in a module without tags.
var untagged = regexp.MustCompile(`^(?:v0\.0\.0-\d{14}-)?([0-9a-f]{7,40})([-+]dirty)?$`)

// numbered turns a commit into a pre-release of the next version, as release/source.go does.
func numbered(version, next string) string {
	m := untagged.FindStringSubmatch(version)
	if m == nil {
		return version
	}
	return "v" + next + "-dev.g" + m[1] + strings.ReplaceAll(m[2], "+", "-")
}
