package server

import (
	"context"
	"errors"
	"strings"

	"github.com/fjord-media/fjord/cluster"
	httpapi "github.com/fjord-media/fjord/http"
)

// cordonFile is below FJ_RESOURCES_BASE_PATH.
const cordonFile = "cordons.json"

// Cordon implements httpapi.ClusterView.
func (v clusterView) Cordon(ctx context.Context, node string) (httpapi.CordonStatus, error) {
	return v.cordonResponse(v.cluster.Cordon(ctx, node))
}

// Uncordon implements httpapi.ClusterView.
func (v clusterView) Uncordon(ctx context.Context, node string) (httpapi.CordonStatus, error) {
	return v.cordonResponse(v.cluster.Uncordon(ctx, node))
}

// CordonStatus implements httpapi.ClusterView.
func (v clusterView) CordonStatus(ctx context.Context, node string) (httpapi.CordonStatus, error) {
	return v.cordonResponse(v.cluster.CordonStatus(ctx, node))
}

func (v clusterView) cordonResponse(s cluster.CordonStatus, err error) (httpapi.CordonStatus, error) {
	if unknown := errors.Is(err, cluster.ErrUnknownNode); unknown || errors.Is(err, cluster.ErrCordonRefused) {
		text := err.Error()
		err = &httpapi.CordonError{UnknownNode: unknown, Text: strings.ToUpper(text[:1]) + text[1:]}
	}
	if err != nil {
		return httpapi.CordonStatus{}, err
	}
	r := httpapi.CordonStatus{
		Node: s.Node, Cordoned: s.Cordoned, Connected: s.Connected, Rooms: s.Rooms,
		IgnoredBy: []string{}, Unconfirmed: append([]string{}, s.Unconfirmed...), Warnings: []string{},
	}
	for _, m := range s.Ignoring {
		advice := " (" + m.Dialect + ") ignores the cordon. Send POST /room only to Fjord nodes."
		if m.Fjord {
			advice = " (Fjord " + m.Version + ") ignores the cordon. Upgrade it, or send POST /room to other Fjord nodes."
		}
		r.IgnoredBy, r.Warnings = append(r.IgnoredBy, m.Node), append(r.Warnings, m.Node+advice)
	}
	for _, name := range s.Unconfirmed {
		r.Warnings = append(r.Warnings, name+" did not respond. If it is a Fjord node, it gets the decision when it is reachable again.")
	}
	if err := v.cluster.CordonFileError(); err != nil {
		r.Warnings = append(r.Warnings, "Cordons survive a restart only if another Fjord node is running: "+err.Error()+".")
	}
	return r, nil
}
