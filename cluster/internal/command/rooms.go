package command

import (
	"cmp"
	"context"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// The arguments of the commands that are not actions.
type (
	removal      struct{ Peer, Reason string }
	absentee     struct{ Name string }
	ofProject    struct{ Project project.ID }
	target       struct{ Component string }
	dialing      struct{ Component, PhoneNumber string }
	tones        struct{ Component, Digits string }
	subscription struct {
		Component string
		Origins   []string
	}
)

var (
	getRoom = define("get", func(ctx context.Context, rooms room.Operations, id room.ID, _ none) (room.Room, error) {
		return rooms.Get(ctx, id)
	})
	getAway = define("get_away", func(ctx context.Context, rooms room.Operations, id room.ID, a absentee) (room.Room, error) {
		return rooms.Get(room.WithAway(ctx, a.Name), id)
	})
	getLife = define("life", func(ctx context.Context, rooms room.Operations, id room.ID, _ none) (int64, error) {
		return rooms.Life(ctx, id)
	})
	listRooms = define("list", func(ctx context.Context, rooms room.Operations, _ room.ID, _ none) ([]room.Room, error) {
		return rooms.List(ctx)
	})
	listProject = define("list_project", func(ctx context.Context, rooms room.Operations, _ room.ID, a ofProject) ([]room.Room, error) {
		return rooms.List(project.Only(ctx, a.Project))
	})
	deleteRoom = defineChange("delete", func(ctx context.Context, rooms room.Operations, id room.ID, _ none) error {
		return rooms.Delete(ctx, id)
	})
	addPeer = define("add_peer", func(ctx context.Context, rooms room.Operations, id room.ID, a room.PeerConfig) (room.Peer, error) {
		_, err := room.ReadRegion(a.Region)
		if err = cmp.Or(err, room.CheckReceivedPeer(a)); err != nil {
			return room.Peer{}, err
		}
		return rooms.AddPeer(ctx, id, a)
	})
	removePeer = defineChange("remove_peer", func(ctx context.Context, rooms room.Operations, id room.ID, a removal) error {
		if _, err := room.ReadRemovalReason(a.Reason); err != nil {
			return err
		}
		return rooms.RemovePeer(ctx, id, a.Peer, a.Reason)
	})
	addComponent = define("add_component", func(ctx context.Context, rooms room.Operations, id room.ID, a room.ComponentConfig) (room.Component, error) {
		return rooms.AddComponent(ctx, id, a)
	})
	deleteComponent = defineChange("delete_component", func(ctx context.Context, rooms room.Operations, id room.ID, a target) error {
		return rooms.DeleteComponent(ctx, id, a.Component)
	})
	subscribeComponent = defineChange("subscribe_component", func(ctx context.Context, rooms room.Operations, id room.ID, a subscription) error {
		return rooms.Subscribe(ctx, id, a.Component, a.Origins)
	})
	dial = defineChange("dial", func(ctx context.Context, rooms room.Operations, id room.ID, a dialing) error {
		return rooms.Dial(ctx, id, a.Component, a.PhoneNumber)
	})
	endCall = defineChange("end_call", func(ctx context.Context, rooms room.Operations, id room.ID, a target) error {
		return rooms.EndCall(ctx, id, a.Component)
	})
	callStatus = define("call_status", func(ctx context.Context, rooms room.Operations, id room.ID, a target) (room.CallStatus, error) {
		return rooms.Call(ctx, id, a.Component)
	})
	sendDTMF = defineChange("send_dtmf", func(ctx context.Context, rooms room.Operations, id room.ID, a tones) error {
		return rooms.SendDTMF(ctx, id, a.Component, a.Digits)
	})
)

// Get implements room.Operations.
func (c Client) Get(ctx context.Context, id room.ID) (room.Room, error) {
	if name, wanted := room.AwayNamed(ctx); wanted {
		return getAway(ctx, c, id, absentee{name})
	}
	return getRoom(ctx, c, id, none{})
}

// Life implements room.Operations.
func (c Client) Life(ctx context.Context, id room.ID) (int64, error) {
	return getLife(ctx, c, id, none{})
}

// List implements room.Operations.
func (c Client) List(ctx context.Context) ([]room.Room, error) {
	if of, _ := project.OnlyIn(ctx); of != "" {
		return listProject(ctx, c, "", ofProject{of})
	}
	return listRooms(ctx, c, "", none{})
}

// Delete implements room.Operations.
func (c Client) Delete(ctx context.Context, id room.ID) error {
	return deleteRoom(ctx, c, id, none{})
}

// AddPeer implements room.Operations.
func (c Client) AddPeer(ctx context.Context, id room.ID, cfg room.PeerConfig) (room.Peer, error) {
	return addPeer(ctx, c, id, cfg)
}

// RemovePeer implements room.Operations.
func (c Client) RemovePeer(ctx context.Context, id room.ID, peer, reason string) error {
	return removePeer(ctx, c, id, removal{peer, reason})
}

// AddComponent implements room.Operations.
func (c Client) AddComponent(ctx context.Context, id room.ID, cfg room.ComponentConfig) (room.Component, error) {
	return addComponent(ctx, c, id, cfg)
}

// DeleteComponent implements room.Operations.
func (c Client) DeleteComponent(ctx context.Context, id room.ID, component string) error {
	return deleteComponent(ctx, c, id, target{component})
}

// Subscribe implements room.Operations.
func (c Client) Subscribe(ctx context.Context, id room.ID, component string, origins []string) error {
	return subscribeComponent(ctx, c, id, subscription{component, origins})
}

// Dial implements room.Operations.
func (c Client) Dial(ctx context.Context, id room.ID, component, phoneNumber string) error {
	return dial(ctx, c, id, dialing{component, phoneNumber})
}

// EndCall implements room.Operations.
func (c Client) EndCall(ctx context.Context, id room.ID, component string) error {
	return endCall(ctx, c, id, target{component})
}

// Call implements room.Operations.
func (c Client) Call(ctx context.Context, id room.ID, component string) (room.CallStatus, error) {
	return callStatus(ctx, c, id, target{component})
}

// SendDTMF implements room.Operations.
func (c Client) SendDTMF(ctx context.Context, id room.ID, component, digits string) error {
	return sendDTMF(ctx, c, id, tones{component, digits})
}
