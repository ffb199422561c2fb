package room

import (
	"maps"
	"reflect"
	"slices"
	"sync"
)

// ActionKind is a registered type of Action.
type ActionKind struct {
	// Name and the names of the type's exported fields never change, because nodes exchange them.
	Name string
	Type reflect.Type
	// Check bounds and validates an action of this type that another node has sent.
	Check func(Action) error
}

var actions = struct {
	sync.RWMutex
	byName map[string]ActionKind
	byType map[reflect.Type]ActionKind
}{byName: map[string]ActionKind{}, byType: map[reflect.Type]ActionKind{}}

var _ = []ActionKind{
	Register[SetPermissions]("set_permissions", nil),
	Register[SetGrants]("set_grants", nil),
	Register[SetExempt]("set_exempt", nil),
	Register[MuteTrack]("mute_track", nil),
	Register[SendPacket]("send_packet", nil),
	Register("set_identity", checkSetIdentity),
	Register("subscribe", checkSubscribe),
	Register("send_message", checkSendMessage),
	Register[SetAttributes]("set_attributes", nil),
	Register("host_action", checkHostAction),
	Register("retain", checkRetain),
	Register("recreate", checkRecreate),
	Register[Absorb]("absorb", nil),
}

// Register lets the actions of a struct type cross between nodes, with all their exported fields.
// check may be nil. Call it once, as the value of a package-level variable: it panics if the name
// or the type is registered.
func Register[A Action](name string, check func(A) error) ActionKind {
	kind := ActionKind{Name: name, Type: reflect.TypeFor[A](), Check: func(a Action) error {
		if check == nil {
			return nil
		}
		return check(a.(A))
	}}
	actions.Lock()
	defer actions.Unlock()
	if actions.byName[name].Type != nil || actions.byType[kind.Type].Type != nil {
		panic("room: action " + name + " is registered twice")
	}
	actions.byName[name], actions.byType[kind.Type] = kind, kind
	return kind
}

// KindOf reports false for an action whose type is not registered.
func KindOf(a Action) (ActionKind, bool) {
	actions.RLock()
	defer actions.RUnlock()
	kind, ok := actions.byType[reflect.TypeOf(a)]
	return kind, ok
}

// KindNamed reports false for a name that this release does not have.
func KindNamed(name string) (ActionKind, bool) {
	actions.RLock()
	defer actions.RUnlock()
	kind, ok := actions.byName[name]
	return kind, ok
}

// ActionKinds returns all registered kinds in no particular order.
func ActionKinds() []ActionKind {
	actions.RLock()
	defer actions.RUnlock()
	return slices.Collect(maps.Values(actions.byName))
}
