package overview

import (
	"fmt"
	"slices"
	"strings"
)

// verdict sums a cluster up. missing counts the media servers that should be there.
func verdict(nodes []Node, problems []Problem, missing int) Verdict {
	up := 0
	for _, n := range nodes {
		if n.Kind != KindOther && slices.Contains([]string{NodeUp, NodeDraining, NodeDrained}, n.State) {
			up++
		}
	}
	v := Verdict{State: Good, Text: fmt.Sprintf("%d of %d nodes are up.", up, up+missing)}
	switch {
	case missing == 0 && up == 1:
		v.Text = "The node is up."
	case missing == 0 && up == 2:
		v.Text = "Both nodes are up."
	case missing == 0:
		v.Text = fmt.Sprintf("All %d nodes are up.", up)
	}
	errors := 0
	for _, p := range problems {
		if p.Severity == SeverityError {
			errors++
		}
	}
	var found []string
	if errors > 0 {
		v.State = Bad
		found = append(found, Count(errors, "error"))
	}
	if warnings := len(problems) - errors; warnings > 0 {
		if errors == 0 {
			v.State = Warning
		}
		found = append(found, Count(warnings, "warning"))
	}
	if len(found) > 0 && missing == 0 {
		v.Text += " " + strings.Join(found, ", ") + "."
	}
	return v
}

// Count puts a number before what is counted.
func Count(n int, what string) string {
	if n != 1 {
		what += "s"
	}
	return fmt.Sprintf("%d %s", n, what)
}

// Verb is the form that goes with a number.
func Verb(n int, one, more string) string {
	if n == 1 {
		return one
	}
	return more
}

// maxNames is how many names a sentence has.
const maxNames = 3

// List joins names for a sentence, and shortens a long list.
func List(names []string) string { return list(names) }

// list joins names for a sentence.
func list(names []string) string {
	names = slices.Clone(names)
	slices.Sort(names)
	if rest := len(names) - maxNames; rest > 0 {
		names = append(names[:maxNames], Count(rest, "other"))
	}
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " and " + names[last]
}
