package server

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/internal/base/diskspace"
	"github.com/fjord-media/fjord/internal/component"
)

// spaceLimited is a type of component that writes files. It ends each one while the
// disk still has space, so that the component can finish its files.
type spaceLimited struct {
	component.Kind
	disk diskspace.Disk
	// stores reports whether a component keeps its files. The others need only a short window.
	stores  func(component.Options) bool
	stopped prometheus.Counter
}

func (k spaceLimited) level(o component.Options) diskspace.Level {
	if k.stores(o) {
		return diskspace.Scarce
	}
	return diskspace.Critical
}

// Unwrap exposes the optional methods of the kind.
func (k spaceLimited) Unwrap() component.Kind { return k.Kind }

// Check implements component.Kind.
func (k spaceLimited) Check(o component.Options) (map[string]any, error) {
	properties, err := k.Kind.Check(o)
	if err == nil && k.disk.Space().Below(k.level(o)) {
		return nil, component.ErrNoDiskSpace
	}
	return properties, err
}

// Run implements component.Kind.
func (k spaceLimited) Run(ctx context.Context, s *component.Seat, o component.Options) error {
	s.Go("disk space", func(ctx context.Context) error {
		if err := k.disk.Watch(ctx, k.level(o)); err != nil {
			k.stopped.Inc()
			s.Crash(err)
		}
		return nil
	})
	return k.Kind.Run(ctx, s, o)
}
