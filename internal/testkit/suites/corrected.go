package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// correctedFile lists the tests of releases that may fail, because they expect a wrong result.
const correctedFile = "test/compat/corrected.txt"

// corrected has the listed tests and subtests of one suite, with the wrong results that they expect.
type corrected map[string]string

// readCorrected returns the entries for the release with a hash, by suite.
func readCorrected(repository, hash string) (map[string]corrected, error) {
	text, err := os.ReadFile(filepath.Join(repository, correctedFile))
	if err != nil {
		return nil, err
	}
	bySuite := map[string]corrected{}
	for i, line := range strings.Split(string(text), "\n") {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(line, "#") {
			continue
		}
		if len(fields) < 4 {
			return nil, fmt.Errorf("%s:%d: want a release, a suite, a test and the wrong result that it expects", correctedFile, i+1)
		}
		// A shallow clone may lack the other releases.
		if listed, _ := resolve(repository, fields[0]); listed != hash {
			continue
		}
		if bySuite[fields[1]] == nil {
			bySuite[fields[1]] = corrected{}
		}
		bySuite[fields[1]][fields[2]] = strings.Join(fields[3:], " ")
	}
	return bySuite, nil
}

// covers says whether a test is listed, or is a subtest of a listed one.
func (c corrected) covers(name string) bool {
	for listed := range c {
		if strings.HasPrefix(name+"/", listed+"/") {
			return true
		}
	}
	return false
}

// excuse takes the result of a test, and reports whether it is a failure that the list allows. A
// test that fails with allowed failures of its subtests, and with no others, is allowed too. A crash never is.
func (r *report) excuse(e event, s reading, output []string) bool {
	expected, listed := s.corrected[e.Test]
	if listed && e.Action == "pass" {
		r.notes = append(r.notes, fmt.Sprintf("%s of %s passed, although %s lists it\n", e.Test, e.Package, correctedFile))
	}
	if e.Action != "fail" {
		return false
	}
	allowed := (s.corrected.covers(e.Test) || s.subtestsAllowed[e.Package+" "+e.Test]) && !crash.MatchString(strings.Join(output, ""))
	for name := e.Test; strings.Contains(name, "/"); {
		name = name[:strings.LastIndex(name, "/")]
		earlier, found := s.subtestsAllowed[e.Package+" "+name]
		s.subtestsAllowed[e.Package+" "+name] = allowed && (earlier || !found)
	}
	if allowed && listed {
		r.notes = append(r.notes, fmt.Sprintf("%s of %s failed as listed: %s\n", e.Test, e.Package, expected))
	}
	return allowed
}
