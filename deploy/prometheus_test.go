package deploy

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

type rule struct {
	Alert, Expr string
	Annotations map[string]string
}

// rulesOf returns the rules of a file with one group.
func rulesOf(t *testing.T, file []byte) []rule {
	t.Helper()
	var parsed struct{ Groups []struct{ Rules []rule } }
	if err := yaml.Unmarshal(file, &parsed); err != nil || len(parsed.Groups) != 1 {
		t.Fatalf("%d groups of rules: %v", len(parsed.Groups), err)
	}
	return parsed.Groups[0].Rules
}

// scenario is a test of promtool. Each series is a line "name{labels} values", with a value every 30 s.
func scenario(series []string, checks ...values) values {
	var input []values
	for _, line := range series {
		at := strings.LastIndexByte(line, '}') + 1
		input = append(input, values{"series": line[:at], "values": strings.TrimSpace(line[at:])})
	}
	return values{"interval": "30s", "input_series": input, "promql_expr_test": checks}
}

// yields expects an expression to have the value 1 for each set of labels, and no other result.
func yields(expression, at string, labels ...string) values {
	samples := []values{}
	for _, l := range labels {
		samples = append(samples, values{"labels": l, "value": 1})
	}
	return values{"expr": expression, "eval_time": at, "exp_samples": samples}
}

func evaluate(t *testing.T, scenario values, ruleFiles ...string) {
	t.Helper()
	promtool(t, "test", "rules", yamlFile(t, values{"rule_files": ruleFiles, "evaluation_interval": "30s", "tests": []values{scenario}}))
}

// expectFiring evaluates a rule file every 30 s for 20 minutes, and compares the alerts that fire at
// the end with the names in want. Every active alert must have a summary that expands.
func expectFiring(t *testing.T, file []byte, want string, series ...string) {
	t.Helper()
	// An expression can read an alert's labels but not its annotations, so a copy of each rule has
	// the summary as a label.
	var copies []values
	for _, r := range rulesOf(t, file) {
		copies = append(copies, values{"alert": r.Alert, "expr": r.Expr, "labels": values{"copy": "yes", "summary": r.Annotations["summary"]}})
	}
	var firing []string
	for name := range strings.FieldsSeq(want) {
		firing = append(firing, fmt.Sprintf("{alertname=%q}", name))
	}
	evaluate(t, scenario(series,
		yields(`count by (alertname) (ALERTS{alertstate="firing", copy=""})`, "20m", firing...),
		yields(`ALERTS{copy="yes", summary=~"|(?s:.*<error.*)"}`, "20m"),
	), write(t, filepath.Join(t.TempDir(), "rules.yaml"), file), yamlFile(t, values{"groups": []values{{"name": "copies", "rules": copies}}}))
}
