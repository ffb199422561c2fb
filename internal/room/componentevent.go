package room

import "github.com/fjord-media/fjord/internal/component"

// ComponentCrashed says that a component's code failed; it is gone.
type ComponentCrashed struct {
	ID        ID
	Component string
}

// HLSPlayable says that the first playlist with video of an HLS component is
// ready.
type HLSPlayable struct {
	ID        ID
	Component string
}

// HLSUploaded says that a room's HLS stream is in the bucket. It may follow
// RoomDeleted.
type HLSUploaded struct{ ID ID }

// HLSUploadCrashed says that uploading a room's HLS stream failed. It may
// follow RoomDeleted.
type HLSUploadCrashed struct{ ID ID }

// Room is the id of the room.
func (e ComponentCrashed) Room() ID { return e.ID }

// Room is the id of the room.
func (e HLSPlayable) Room() ID { return e.ID }

// Room is the id of the room.
func (e HLSUploaded) Room() ID { return e.ID }

// Room is the id of the room.
func (e HLSUploadCrashed) Room() ID { return e.ID }

func (ComponentCrashed) event() {}
func (HLSPlayable) event()      {}
func (HLSUploaded) event()      {}
func (HLSUploadCrashed) event() {}

// CallStatus is the state of a SIP component's call; docs/guides/sip.md lists the values.
type CallStatus = component.CallStatus

// CallStateChanged reports a new state of a SIP component's call. It may follow RoomDeleted.
type CallStateChanged struct {
	ID        ID
	Component string
	CallStatus
	// Webhook identifies the room's webhook on the call's node, and is empty on other nodes.
	Webhook string
}

// Room is the id of the room.
func (e CallStateChanged) Room() ID { return e.ID }

func (CallStateChanged) event() {}
