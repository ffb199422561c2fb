package room

import (
	"context"
	"errors"
	"fmt"

	"github.com/fjord-media/fjord/internal/component"
	roomtype "github.com/fjord-media/fjord/internal/rooms/roomtype"
)

// AddComponent implements Service.
func (l *Local) AddComponent(ctx context.Context, id ID, cfg ComponentConfig) (Component, error) {
	r, err := l.Get(roomtype.WithAttendingPeers(ctx), id)
	if err != nil {
		return Component{}, err
	}
	request, err := l.checkComponent(r.Config, cfg)
	if err != nil {
		return Component{}, fmt.Errorf("add %s to room %s: %w", cfg.Type, id, err)
	}
	if failure := l.store.Writes().Failure; failure != nil && r.Config.Persistent { // the component would report an egress before it is taken back
		return Component{}, fmt.Errorf("add %s to room %s: %w: %w", cfg.Type, id, ErrNotStored, failure)
	}
	cancel, err := component.Admit(ctx, request.kind, request.id, request.config.Options)
	if err != nil {
		return Component{}, fmt.Errorf("add %s to room %s: %w", cfg.Type, id, err)
	}
	v, err := l.change(ctx, id, request)
	if errors.Is(err, ErrNotStored) { // the client does not learn its id
		_, _ = l.ask(context.WithoutCancel(ctx), id, deleteComponent{request.id}) // if it was added
	}
	if err != nil {
		cancel()
		return Component{}, fmt.Errorf("add %s to room %s: %w", cfg.Type, id, err)
	}
	return v.(Component), nil
}

// checkComponent may read files, so it runs outside of the room's actor.
func (l *Local) checkComponent(room Config, cfg ComponentConfig) (request addComponent, err error) {
	request = addComponent{id: string(NewID()), config: cfg, kind: l.kinds[cfg.Type]}
	if request.kind == nil {
		return request, ErrComponentsDisabled
	}
	if RuleOfComponent(cfg.Type).Subscribes && !roomtype.NamesDirectory(room.RoomID) {
		return request, ErrInvalidID
	}
	if err := cfg.CheckLimits(); err != nil {
		return request, err
	}
	if cfg.Type == ComponentFile || cfg.Type == ComponentHLS || cfg.Type == ComponentRecording {
		request.config.Options = withRoomCodec(cfg.Options, room)
	}
	request.properties, err = request.kind.Check(request.config.Options)
	return request, err
}

// DeleteComponent implements Service.
func (l *Local) DeleteComponent(ctx context.Context, id ID, component string) error {
	return l.askComponent(ctx, id, component, deleteComponent{component})
}

// Subscribe implements Service.
func (l *Local) Subscribe(ctx context.Context, id ID, component string, origins []string) error {
	if err := CheckOrigins(origins); err != nil {
		return err
	}
	return l.askComponent(ctx, id, component, subscribeComponent{component, origins})
}

// Dial implements Service.
func (l *Local) Dial(ctx context.Context, id ID, component, phoneNumber string) error {
	return l.askComponent(ctx, id, component, callComponent{id: component, number: phoneNumber})
}

// EndCall implements Service.
func (l *Local) EndCall(ctx context.Context, id ID, component string) error {
	return l.askComponent(ctx, id, component, callComponent{id: component, hangUp: true})
}

func (l *Local) askComponent(ctx context.Context, id ID, component string, msg any) error {
	ask := l.change
	if _, transient := msg.(callComponent); transient {
		ask = l.ask
	}
	if _, err := ask(ctx, id, msg); err != nil {
		return fmt.Errorf("component %s of room %s: %w", component, id, err)
	}
	return nil
}
