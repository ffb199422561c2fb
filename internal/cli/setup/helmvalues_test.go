package setup

import (
	"fmt"
	"maps"
	"os"
	"testing"

	"go.yaml.in/yaml/v3"
)

// TestHelmExampleHasOnlyNamesAndSecrets: pods get what a server gets from fjord init --app.
func TestHelmExampleHasOnlyNamesAndSecrets(t *testing.T) {
	const fromSecret = "a key of the Secret"
	want := map[string]string{"FJ_CHECK_ORIGIN": "https://app.example.com", "FJ_JOIN_KEY": fromSecret, "FJ_WEBHOOK_SECRET": fromSecret}

	text, err := os.ReadFile("../../../deploy/example-values.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var values struct{ Env map[string]any }
	err = yaml.Unmarshal(text, &values)
	if err != nil {
		t.Fatal(err)
	}

	got := map[string]string{}
	for name, value := range values.Env {
		got[name] = fmt.Sprint(value)
		reference, _ := value.(map[string]any)
		if reference["valueFrom"] != nil {
			got[name] = fromSecret
		}
	}
	if !maps.Equal(got, want) {
		t.Errorf("env in deploy/example-values.yaml is\n%v\nbut fjord init writes\n%v", got, want)
	}
}
