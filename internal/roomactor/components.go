package roomactor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
)

type recheckKey struct{}

// WithRecheck makes AddComponent call recheck just before it adds a component, and fail with its error.
// The checks before that can take seconds, as that of a bucket does.
func WithRecheck(ctx context.Context, recheck func() error) context.Context {
	return context.WithValue(ctx, recheckKey{}, recheck)
}

func recheck(ctx context.Context) error {
	if check, ok := ctx.Value(recheckKey{}).(func() error); ok {
		return check()
	}
	return nil
}

// AddComponent implements room.Service.
func (l *Local) AddComponent(ctx context.Context, id room.ID, cfg room.ComponentConfig) (room.Component, error) {
	requested := time.Now()
	r, err := l.Get(room.WithAttendingPeers(ctx), id)
	if err != nil {
		return room.Component{}, err
	}
	request, err := l.checkComponent(r.Config, cfg, false)
	if err != nil {
		return room.Component{}, fmt.Errorf("add %s to room %s: %w", cfg.Type, id, err)
	}
	if failure := l.store.Writes().Failure; failure != nil && r.Config.Persistent { // the component would report an egress before it is taken back
		return room.Component{}, fmt.Errorf("add %s to room %s: %w", cfg.Type, id, reason.Errorf(room.ErrNotStored, "%w", failure))
	}
	cancel, err := component.Admit(ctx, request.kind, request.id, request.config.Options)
	if err != nil {
		return room.Component{}, fmt.Errorf("add %s to room %s: %w", cfg.Type, id, err)
	}
	if err := recheck(ctx); err != nil {
		cancel()
		return room.Component{}, fmt.Errorf("add %s to room %s: %w", cfg.Type, id, err)
	}

	request.requested = requested
	v, err := l.change(ctx, id, request)
	if errors.Is(err, room.ErrNotStored) { // the client does not learn its id
		_, _ = l.ask(context.WithoutCancel(ctx), id, deleteComponent{request.id}) // if it was added
	}
	if err != nil {
		cancel()
		return room.Component{}, fmt.Errorf("add %s to room %s: %w", cfg.Type, id, err)
	}
	return v.(room.Component), nil
}

// checkComponent may read files, so it runs outside of the room's actor.
func (l *Local) checkComponent(roomConfig room.Config, cfg room.ComponentConfig, restored bool) (request addComponent, err error) {
	request = addComponent{id: string(room.NewID()), config: cfg, kind: l.kinds[cfg.Kind()]}
	if request.kind == nil {
		return request, room.ErrComponentsDisabled
	}
	if room.RuleOfComponent(cfg.Type).Subscribes && !room.NamesDirectory(roomConfig.RoomID) {
		return request, room.ErrInvalidID
	}
	if err := cfg.CheckLimits(); err != nil {
		return request, err
	}
	if cfg.Type == room.ComponentFile || cfg.Type == room.ComponentHLS || cfg.Type == room.ComponentRecording {
		request.config.Options = withRoomCodec(cfg.Options, roomConfig)
	}

	checked := map[string]any{}
	if restored {
		checked[component.RestoredOption] = true
	}
	maps.Copy(checked, request.config.Options)
	checked[component.RoomOption] = string(roomConfig.RoomID)
	request.properties, err = request.kind.Check(checked)
	return request, err
}

// DeleteComponent implements room.Service.
func (l *Local) DeleteComponent(ctx context.Context, id room.ID, component string) error {
	return l.askComponent(ctx, id, component, deleteComponent{component})
}

// Subscribe implements room.Service.
func (l *Local) Subscribe(ctx context.Context, id room.ID, component string, origins []string) error {
	if err := room.CheckOrigins(origins); err != nil {
		return err
	}
	return l.askComponent(ctx, id, component, subscribeComponent{component, origins})
}

// Dial implements room.Service.
func (l *Local) Dial(ctx context.Context, id room.ID, component, phoneNumber string) error {
	return l.askComponent(ctx, id, component, callComponent{id: component, number: phoneNumber})
}

// EndCall implements room.Service.
func (l *Local) EndCall(ctx context.Context, id room.ID, component string) error {
	return l.askComponent(ctx, id, component, callComponent{id: component, hangUp: true})
}

func (l *Local) askComponent(ctx context.Context, id room.ID, component string, msg any) error {
	ask := l.change
	if _, transient := msg.(callComponent); transient {
		ask = l.ask
	}
	if _, err := ask(ctx, id, msg); err != nil {
		return fmt.Errorf("component %s of room %s: %w", component, id, err)
	}
	return nil
}
