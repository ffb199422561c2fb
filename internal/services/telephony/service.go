// Package telephony makes phones participants of rooms. It has the trunks and the dial-in rules, which
// every node stores, and the calls, each of which belongs to the node that has its SIP dialog and ends
// with that node. REST and LiveKit's SIP service are its adapters.
package telephony

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/sip"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomerr"
	"github.com/fjord-media/fjord/internal/services/participant"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

// Errors, beside those of rooms and calls. The text of ErrInvalid is followed by the cause.
var (
	ErrOff      = roomerr.New("telephony_off", 412, "", "phone calls are off: add sip to FJ_COMPONENTS_USED, and set FJ_SIP_IP")
	ErrInvalid  = roomerr.New("invalid_telephony_request", 400, "", "invalid request")
	ErrNoTrunk  = roomerr.New("trunk_not_found", 404, "", "requested sip trunk does not exist")
	ErrNoRule   = roomerr.New("rule_not_found", 404, "", "requested sip dispatch rule does not exist")
	ErrNoCall   = roomerr.New("call_not_found", 404, "", "requested sip call does not exist")
	ErrNotInUse = roomerr.New("call_not_connected", 409, "", "the call is not connected, or is being transferred")
	ErrMoving   = roomerr.New("call_moving", 0, "", "the call is being moved by another request")
)

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInvalid, fmt.Sprintf(format, args...))
}

// Rooms turns the names of rooms into ids.
type Rooms interface {
	ID(name string) room.ID
	// Ensure creates a room unless it exists. config is LiveKit's RoomConfiguration as JSON, or nil.
	Ensure(ctx context.Context, name string, config json.RawMessage) error
	Check(name string, config json.RawMessage) error
	// MayRecognize reports whether a room may treat an identity better than a new one. It does if that is unknown.
	MayRecognize(ctx context.Context, id room.ID, identity string) bool
}

// Options configure a Service.
type Options struct {
	Agent        *sip.Agent
	Participants *participant.Host
	Rooms        Rooms
	Records      sharedrecord.Options
	Draining     func() bool
	DialIn       bool // the node takes calls from phones
	// Running reports without waiting whether this node has a room.
	Running func(room.ID) bool
	// AwaitsAgent reports whether an agent is about to join a room.
	AwaitsAgent func(context.Context, room.ID) bool
	// Group runs the calls, which hang up when it stops.
	Group  *run.Group
	Logger *slog.Logger
}

// Service is that of one node.
type Service struct {
	options   Options
	trunks    sharedrecord.Table[storedTrunk]
	rules     sharedrecord.Table[Rule]
	refusals  *logx.Repeats
	failures  failures
	results   *prometheus.CounterVec
	registrar *registrar

	mu    sync.Mutex
	calls map[string]*call
	ended []string // ids, oldest first
}

// Open reads the stored records.
func Open(o Options) (s *Service, err error) {
	s = &Service{options: o, calls: map[string]*call{}, refusals: logx.NewRepeats(o.Logger), results: newResults()}
	s.registrar = &registrar{service: s, wake: make(chan struct{}, 1), others: map[string]claims{}, bindings: map[string]*binding{}}
	if s.trunks, err = sharedrecord.OpenTable[storedTrunk]("sip_trunk", o.Records); err == nil {
		s.rules, err = sharedrecord.OpenTable[Rule]("sip_rule", o.Records)
	}
	return s, err
}

// Handlers serve the requests of other nodes.
func (s *Service) Handlers() map[string]func(context.Context, []byte) ([]byte, error) {
	return map[string]func(context.Context, []byte) ([]byte, error){
		commandRequest: s.serveCommand, moveRequest: s.serveMove, claimsRequest: s.registrar.serve,
	}
}

// Start follows the start of the cluster. With Options.DialIn, it opens the SIP port.
func (s *Service) Start() error {
	s.options.Group.GoRestarting("registrations", func(ctx context.Context) error { return s.registrar.run(ctx, s.options.DialIn) })
	if !s.options.DialIn {
		return nil
	}
	return s.options.Agent.Listen(switchboard{s})
}

// DialsIn reports whether this node takes calls from phones.
func (s *Service) DialsIn() bool { return s.options.DialIn }

// HasInboundTrunks reads this node's copy. A nil Service has none.
func (s *Service) HasInboundTrunks() bool {
	return s != nil && slices.ContainsFunc(s.trunks.Values(), func(t storedTrunk) bool { return t.Direction == Inbound })
}

// takesCalls reports whether the node connects a phone to a room, which may be "" for a new one. A draining
// node leaves that to the others. Without any, it still serves the meetings that keep it running.
func (s *Service) takesCalls(name string) bool {
	return !s.options.Draining() || name != "" && len(s.options.Records.Nodes.Others()) == 0 && s.options.Running(s.options.Rooms.ID(name))
}
