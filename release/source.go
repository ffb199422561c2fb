package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// source is what a release is made of: a clone, or a source archive in which
// git has filled in cmd/fjord/archived.txt.
type source struct {
	root    string
	version string    // v1.2.3, v1.2.3-4-gabcdef0, or without a tag v1.3.0-dev.gabcdef0
	commit  string    // short name
	time    time.Time // of the commit; all files of the release carry it
}

// untagged separates the next version from the commit, as in internal/cli/version.go.
const untagged = "-dev.g"

// readSource asks git, or reads archived.txt. version overrides the version found.
func readSource(root, version string) (source, error) {
	s := source{root: root, version: version}
	text, err := os.ReadFile(filepath.Join(root, "cmd", "fjord", "archived.txt"))
	if err != nil {
		return s, err
	}
	fields := strings.Fields(string(text)) // [version] commit seconds
	if strings.Contains(string(text), "$Format") {
		if fields, err = askGit(root); err != nil {
			return s, fmt.Errorf("this is neither a clone nor a source archive made by git: %w", err)
		}
	}
	fields = slices.DeleteFunc(fields, func(f string) bool { return strings.HasPrefix(f, "%") }) // an old git leaves it
	if len(fields) < 2 {
		return s, fmt.Errorf("archived.txt has no commit and time: %q", text)
	}
	if s.version == "" {
		s.version = fields[0]
	}
	if regexp.MustCompile(`^[0-9a-f]{7,40}(-dirty)?$`).MatchString(s.version) {
		next, err := os.ReadFile(filepath.Join(root, "cmd", "fjord", "next.txt"))
		if err != nil {
			return s, err
		}
		s.version = "v" + strings.TrimSpace(string(next)) + untagged + s.version
	}
	s.commit = fields[len(fields)-2]
	seconds, err := strconv.ParseInt(fields[len(fields)-1], 10, 64)
	s.time = time.Unix(seconds, 0).UTC()
	return s, err
}

func askGit(root string) ([]string, error) {
	var fields []string
	for _, args := range [][]string{{"describe", "--tags", "--always", "--dirty"}, {"log", "-1", "--format=%h %ct"}} {
		cmd := exec.Command("git", args...)
		cmd.Dir, cmd.Stderr = root, os.Stderr
		out, err := cmd.Output()
		if err != nil {
			return nil, fmt.Errorf("git %s: %w", args[0], err)
		}
		fields = append(fields, strings.Fields(string(out))...)
	}
	return fields, nil
}

// plain is the version without its v, as in the names of files.
func (s source) plain() string {
	if regexp.MustCompile(`^v\d`).MatchString(s.version) {
		return s.version[1:]
	}
	return s.version
}

// ordered is plain with the commit's time in a version without a tag, so that later commits sort later.
func (s source) ordered() string {
	return strings.Replace(s.plain(), untagged, "-dev."+s.time.Format("20060102150405")+".g", 1)
}

// debian is the version in Debian's order: a pre-release comes before its
// release, commits after a tag come after it, and in a version without a number the time counts.
func (s source) debian() string {
	v := s.ordered()
	if !regexp.MustCompile(`^\d+\.`).MatchString(v) {
		return "0~" + s.time.Format("20060102150405") + "." + strings.ReplaceAll(v, "-", ".")
	}
	if m := regexp.MustCompile(`^(.*)-(\d+)-g([0-9a-f]+)(-dirty)?$`).FindStringSubmatch(v); m != nil {
		return strings.ReplaceAll(m[1], "-", "~") + "+" + m[2] + ".g" + m[3] + strings.ReplaceAll(m[4], "-", ".")
	}
	v, dirty := strings.CutSuffix(v, "-dirty")
	v = strings.ReplaceAll(v, "-", "~")
	if dirty {
		v += "+dirty"
	}
	return v
}
