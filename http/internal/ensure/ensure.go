// Package ensure creates the room of a join, or waits for it while another join creates it.
package ensure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

const (
	// limit bounds the creation of a room and its first use.
	limit = 8 * time.Second
	// creationRetry is the interval at which a join waits for a room that another join is creating.
	creationRetry = 50 * time.Millisecond
)

// clusterRooms are the rooms of a cluster.
type clusterRooms interface {
	// Knows reports whether a room is known without a request to other nodes.
	Knows(id room.ID) bool
	// CreateForToken creates a room, unless check fails, on a node that supports identities.
	CreateForToken(ctx context.Context, cfg room.Config, check func(context.Context) error) error
}

// CreateFirst reports whether a join should create its room without looking for it. A creation checks the
// id itself. A search before it would cost an RTT, and fail while any node is frozen.
func CreateFirst(rooms room.Service, id room.ID) bool {
	cluster, distributed := rooms.(clusterRooms)
	return distributed && !cluster.Knows(id)
}

// Creation describes the room to create if there is none.
type Creation struct {
	Config room.Config
	// Refusal, if set, is the result of every attempt, so that only an existing room is used.
	Refusal error
	// Check, if set, may refuse an attempt.
	Check func(context.Context) error
	// Final has the errors of Check that end the request even if the room exists.
	Final []error
	// Created, if set, is called when this request, and so no other, has created the room.
	Created func()
}

// Room returns the result of use, and creates the room whenever that is room.ErrNotFound. If the room
// neither exists nor can be created, the error is that of the creation.
func Room[T any](ctx context.Context, rooms room.Service, c Creation, use func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for create := CreateFirst(rooms, c.Config.RoomID); ; create = true {
		var failure error
		if create {
			failure = c.create(ctx, rooms)
		}
		if create && failure == nil && c.Created != nil {
			c.Created()
		}
		if c.isFinal(failure) {
			var none T
			return none, failure
		}
		result, err := use(ctx) // after any other failure, the room may exist
		switch {
		case !errors.Is(err, room.ErrNotFound):
			return result, err
		case !create, failure == nil && ctx.Err() == nil:
			continue
		case failure != nil && !errors.Is(failure, room.ErrExists):
			return result, failure
		}
		select {
		case <-ctx.Done():
			return result, fmt.Errorf("room %s exists, but no node serves it: %w", c.Config.RoomID, room.ErrUnreachable)
		case <-time.After(creationRetry):
		}
	}
}

func (c Creation) create(ctx context.Context, rooms room.Service) error {
	if c.Refusal != nil {
		return c.Refusal
	}
	if c.Check == nil {
		c.Check = func(context.Context) error { return nil }
	}
	if cluster, ok := rooms.(clusterRooms); ok {
		return cluster.CreateForToken(ctx, c.Config, c.Check)
	}
	err := c.Check(ctx)
	if err == nil {
		_, err = rooms.Create(ctx, c.Config)
	}
	return err
}

// isFinal includes room.ErrUnreachable, because a lookup would wait for the same node, or report a room
// as missing that may yet appear.
func (c Creation) isFinal(failure error) bool {
	return errors.Is(failure, room.ErrUnreachable) || slices.ContainsFunc(c.Final, func(final error) bool { return errors.Is(failure, final) })
}
