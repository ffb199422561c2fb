// Package deploy has no code: its folder holds the Helm chart, the alert rules and the
// Grafana dashboard, and its tests check them. It is a module of its own, since the server
// does not need Kubernetes' types.
package deploy
