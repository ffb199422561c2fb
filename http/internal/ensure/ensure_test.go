package ensure_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/http/internal/ensure"
	"github.com/fjord-media/fjord/internal/room"
)

// script gives each call the next result, and repeats the last one.
type script struct {
	room.Service
	creations, uses []error
	calls           []string
}

func (s *script) next(call string, results *[]error) error {
	s.calls = append(s.calls, call)
	err := (*results)[0]
	if len(*results) > 1 {
		*results = (*results)[1:]
	}
	return err
}

func (s *script) Create(context.Context, room.Config) (room.Created, error) {
	return room.Created{}, s.next("create", &s.creations)
}

// cluster knows no room without a search.
type cluster struct{ *script }

func (cluster) Knows(room.ID) bool { return false }

func (c cluster) CreateForToken(ctx context.Context, _ room.Config, check func(context.Context) error) error {
	if err := check(ctx); err != nil {
		return err
	}
	return c.next("create", &c.creations)
}

func TestRoom(t *testing.T) {
	refused := errors.New("refused")
	refuse := func(context.Context) error { return refused }
	ok, missing, exists := []error{nil}, []error{room.ErrNotFound}, []error{room.ErrExists}
	missingOnce := []error{room.ErrNotFound, nil}
	for name, c := range map[string]struct {
		clustered       bool
		creation        ensure.Creation
		creations, uses []error
		want            error
		calls           string // "": not compared
		took            time.Duration
	}{
		"one node has the room":        {uses: ok, calls: "use"},
		"one node lacks the room":      {creations: ok, uses: missingOnce, calls: "use create use"},
		"a cluster does not search":    {clustered: true, creations: ok, uses: ok, calls: "create use"},
		"the new room has ended":       {clustered: true, creations: ok, uses: missingOnce, calls: "create use create use"},
		"another join is creating it":  {clustered: true, creations: exists, uses: missingOnce, calls: "create use create use", took: 50 * time.Millisecond},
		"no node serves it":            {clustered: true, creations: exists, uses: missing, want: room.ErrUnreachable, took: 8 * time.Second},
		"the creation has timed out":   {clustered: true, creations: []error{room.ErrUnreachable}, want: room.ErrUnreachable, calls: "create"},
		"a refusal, and no room":       {creation: ensure.Creation{Refusal: refused}, uses: missing, want: refused, calls: "use use"},
		"a failed check, but a room":   {clustered: true, creation: ensure.Creation{Check: refuse}, uses: ok, calls: "use"},
		"a final failure of the check": {creation: ensure.Creation{Check: refuse, Final: []error{refused}}, uses: missingOnce, want: refused, calls: "use"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &script{creations: c.creations, uses: c.uses}
				var rooms room.Service = s
				if c.clustered {
					rooms = cluster{s}
				}
				began := time.Now()
				_, err := ensure.Room(t.Context(), rooms, c.creation, func(context.Context) (room.Room, error) { return room.Room{}, s.next("use", &s.uses) })
				calls := strings.Join(s.calls, " ")
				if !errors.Is(err, c.want) || c.calls != "" && calls != c.calls || time.Since(began) != c.took {
					t.Errorf("%v after %v and the calls %.80q", err, time.Since(began), calls)
				}
			})
		})
	}
}
