package httpapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// maxExcept bounds the peers that mute_all leaves out.
const maxExcept = 1000

// toolPaths has what precedes each tool's name in its route. roomAPI serves the tools to the backend, and
// callAPI to a host's invitation.
func toolPaths() map[admit.Tool]string {
	return map[admit.Tool]string{
		admit.MuteAll: "", admit.UnmuteAll: "", admit.AdmitAll: "",
		admit.Admit: "waiting/:id/", admit.Deny: "waiting/:id/", admit.LowerHand: "peer/:id/", admit.Promote: "peer/:id/",
	}
}

// actionsOf stores the room first, so that a command which cannot be stored has no effect.
func actionsOf(command admit.Command) (actions []room.Action) {
	if command.Enables() {
		actions = append(actions, room.Retain{Until: time.Now().Add(room.SettingRetention)})
	}
	return append(actions, room.HostAction{Command: command})
}

func readCommand(tool admit.Tool, target string, p params) (c admit.Command, err error) {
	c = admit.Command{Tool: tool, Target: target}
	if tool == admit.Configure {
		c.Settings, err = readSettings(p)
	}
	if tool == admit.Configure && err == nil && len(c.Settings) == 0 {
		err = missing(`{"locked": true, "waitingRoom": false, "joinMuted": true}`)
	}
	if tool == admit.MuteAll || tool == admit.UnmuteAll {
		c.Except, err = readExcept(p)
	}
	if tool == admit.Mute || tool == admit.Unmute {
		given, _ := p.get("source")
		c.Source, _ = given.(string)
	}

	if err == nil && !c.Valid() {
		err = errHostQuery
	}
	return c, err
}

func readSettings(p params) (map[string]int, error) {
	settings := map[string]int{}
	for _, name := range []string{admit.Locked, admit.WaitingRoom, admit.JoinMuted} {
		given, _ := p.get(name)
		if given == nil {
			continue
		}
		on, ok := room.ReadBoolean(given)
		if !ok {
			return nil, fmt.Errorf("Expected %s to be true or false, got: %s", name, inspect(given))
		}
		if settings[name] = 0; on {
			settings[name] = 1
		}
	}
	if given, _ := p.get(admit.JoinMutedAbove); given != nil {
		size, ok := jsonvalue.Integer(given)
		if !ok || size < 0 {
			return nil, fmt.Errorf("Expected joinMutedAbove to be a number of peers, or 0 for off, got: %s", inspect(given))
		}
		settings[admit.JoinMutedAbove] = size
	}
	return settings, nil
}

// indexOfPeer finds a peer by its id or its identity, or returns -1.
func indexOfPeer(r room.Room, name string) int {
	return slices.IndexFunc(r.Peers, func(p room.Peer) bool { return admit.Attendee{ID: p.ID, Identity: p.Identity.Subject}.Is(name) })
}

// readExcept also takes a single id.
func readExcept(p params) (ids []string, _ error) {
	given, _ := p.get("except")
	list, isList := given.([]any)
	if !isList && given != nil {
		list = []any{given}
	}
	for _, item := range list {
		id, ok := item.(string)
		if !ok || len(list) > maxExcept {
			return nil, fmt.Errorf("Expected except to be a list of at most %d peer ids or identities", maxExcept)
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// promotion is the field hidden of PATCH /room/:room_id/peer/:id.
func promotion(peer string, given any) ([]room.Action, error) {
	if given == nil {
		return nil, nil
	}
	if hidden, ok := room.ReadBoolean(given); hidden || !ok {
		return nil, fmt.Errorf("Expected hidden to be false, because only a new peer can be hidden, got: %s", inspect(given))
	}
	return actionsOf(admit.Command{Tool: admit.Promote, Target: peer}), nil
}

// awayJSON is someone who is not connected, and may return.
type awayJSON struct {
	visitorJSON
	Host   bool       `json:"host,omitempty"`
	LeftAt *time.Time `json:"leftAt"` // null: it has not connected
	Pass   string     `json:"pass"`
}

func awayToJSON(r room.Room) []awayJSON {
	list := make([]awayJSON, len(r.Away))
	for i, a := range r.Away {
		j := awayJSON{ID: a.ID, Identity: a.Identity, Name: a.Name, Host: a.Host, Pass: string(a.Standing)}
		if a.LeftAt != 0 {
			j.LeftAt = new(time.UnixMilli(a.LeftAt).UTC())
		}

		switch {
		case a.Exempt || a.Host:
			j.Pass = "exempt"
		case a.Moved:
			j.Pass = "moved"
		}
		list[i] = j
	}
	return list
}

// meetingJSON is what the backend and the hosts see of a meeting.
type meetingJSON struct {
	JoinMuted      bool          `json:"joinMuted"`
	JoinMutedAbove int           `json:"joinMutedAbove"`
	Locked         bool          `json:"locked"`
	Viewers        []visitorJSON `json:"viewers"`
	Waiting        []visitorJSON `json:"waiting"`
	WaitingRoom    bool          `json:"waitingRoom"`
}

// entryJSON has the settings that keep guests out.
type entryJSON struct {
	Locked      bool `json:"locked,omitempty"`
	WaitingRoom bool `json:"waitingRoom,omitempty"`
}

func entryOf(r room.Room) entryJSON {
	return entryJSON{r.Meeting.On(admit.Locked), r.Meeting.On(admit.WaitingRoom)}
}

type visitorJSON struct {
	Hand     bool   `json:"hand,omitempty"`
	ID       string `json:"id"`
	Identity string `json:"identity,omitempty"`
	Name     string `json:"name,omitempty"`
	Viewer   bool   `json:"viewer,omitempty"` // only of those who wait
}

func meetingToJSON(r room.Room) meetingJSON {
	m := r.Meeting
	j := meetingJSON{
		JoinMuted: m.On(admit.JoinMuted), JoinMutedAbove: m.Settings[admit.JoinMutedAbove].Value, Locked: m.On(admit.Locked),
		WaitingRoom: m.On(admit.WaitingRoom), Viewers: []visitorJSON{}, Waiting: []visitorJSON{},
	}
	for _, id := range m.Waiting(time.Now().UnixMicro()) {
		v := m.Visitors[id]
		j.Waiting = append(j.Waiting, visitorJSON{ID: id, Identity: v.Identity, Name: v.Name, Viewer: v.Viewer})
	}
	for _, p := range r.Peers {
		if p.Waiting {
			j.Waiting = append(j.Waiting, visitorOf(p))
		} else if p.Identity.Hidden && !p.Identity.Agent && p.Status == room.Connected {
			j.Viewers = append(j.Viewers, visitorOf(p))
		}
	}
	return j
}

// visitorOf never gives a peer with an identity the name that its client has chosen.
func visitorOf(p room.Peer) visitorJSON {
	var metadata map[string]any
	text, _ := json.Marshal(p.Metadata) // they came as JSON
	_ = json.Unmarshal(text, &metadata) // only an object has a name or a hand
	name, _ := p.Identity.Attributes.Map()["name"].(string)
	chosen, _ := metadata["name"].(string)
	return visitorJSON{
		ID: p.ID, Identity: p.Identity.Subject, Name: fmt.Sprintf("%.60s", cmp.Or(name, p.Identity.Subject, chosen)),
		Hand: !slices.Contains([]any{nil, false, 0.0}, metadata["hand"]), Viewer: p.Waiting && p.Identity.Hidden,
	}
}

// refuseEntry responds to a WHIP or WHEP request that the room's meeting keeps out, and reports
// whether err says so. Encoders retry after a 503.
func refuseEntry(w http.ResponseWriter, err error) bool {
	if errors.Is(err, admit.ErrWaiting) {
		w.Header().Set("Retry-After", "2")
	}
	return errorTexts{
		{admit.ErrLocked, "The room is locked"},
		{admit.ErrDenied, "The host has denied entry"},
		{admit.ErrWaitingRoomFull, "The waiting room is full"},
		{room.ErrProjectRooms, "The project has reached its limit of rooms"},
		{room.ErrProjectPeers, "The project has reached its limit of peers"},
		{admit.ErrWaiting, "Waiting for the host; retry the request"},
	}.refuse(w, err)
}
