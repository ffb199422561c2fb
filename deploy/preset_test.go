package deploy

import (
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	policyv1 "k8s.io/api/policy/v1"
	"sigs.k8s.io/yaml"
)

// TestPreset: a cluster secret brings spanning rooms, and the values of earlier charts do not. Both get claims.
// Rendering sees no installed release, so this also holds for Argo CD.
func TestPreset(t *testing.T) {
	const own = "existingClusterSecret: s\n"
	for text, want := range map[string]string{
		own: "api-token claim cluster-secret spanning",
		"{apiToken: a, clusterSecret: " + clusterSecret + "}":             "api-token claim cluster-secret spanning",
		own + "oldSecrets: true":                                          "api-token api-token-old claim cluster-secret cluster-secret-old spanning",
		own + "existingSecret: s":                                         "api-token claim cluster-secret cookie key-base spanning",
		own + "spanning: {enabled: false}\npersistence: {enabled: false}": "api-token cluster-secret",
		own + "env: {FJ_FEATURE_FLAG_REQUEST_ROUTING_ENABLED: true}":      "api-token claim cluster-secret",
		own + "env: {FJ_ROOM_ROUTING: transparent}":                       "api-token claim cluster-secret transparent",
		"existingSecret: s":                                               "api-token claim cookie key-base",
		"{apiToken: a, cookie: c, keyBase: k}":                            "api-token claim cookie key-base",
	} {
		var v values
		if err := yaml.Unmarshal([]byte(text), &v); err != nil {
			t.Fatal(err)
		}
		spec := find(t, release(t, v), func(*appsv1.StatefulSet) bool { return true }).Spec
		var got []string
		for _, e := range spec.Template.Spec.Containers[0].Env {
			if key, ok := strings.CutPrefix(e.Value, "/run/secrets/fjord/"); ok || e.Name == "FJ_ROOM_ROUTING" {
				got = append(got, key)
			}
		}
		if len(spec.VolumeClaimTemplates) > 0 {
			got = append(got, "claim")
		}
		if slices.Sort(got); strings.Join(got, " ") != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

func TestUnreadyPodsBlockNoDrain(t *testing.T) {
	budget := find(t, release(t, with(nil)), func(*policyv1.PodDisruptionBudget) bool { return true }).Spec
	if policy := budget.UnhealthyPodEvictionPolicy; policy == nil || *policy != policyv1.AlwaysAllow {
		t.Errorf("%+v", budget)
	}
}
