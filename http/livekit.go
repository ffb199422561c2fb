package httpapi

import (
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/fjord-media/fjord/http/internal/livekit/agents"
	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/egress"
	"github.com/fjord-media/fjord/http/internal/livekit/hooks"
	"github.com/fjord-media/fjord/http/internal/livekit/ingress"
	"github.com/fjord-media/fjord/http/internal/livekit/phones"
	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/http/internal/livekit/roomservice"
	"github.com/fjord-media/fjord/http/internal/livekit/rtc"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// LiveKitKey is an API key of LiveKit's SDKs with its secret.
type LiveKitKey = auth.Key

// LiveKitKeys verify and sign the tokens of those SDKs.
type LiveKitKeys = auth.Keys

// LiveKitSessions are the websockets of LiveKit's clients on this node.
type LiveKitSessions = rtc.Sessions

// LiveKitRoomDefaults are the settings of a room whose creation names none.
type LiveKitRoomDefaults = rooms.Defaults

// LiveKitWebhooks is the WebhookOptions.Translator for LiveKit's format.
type LiveKitWebhooks = hooks.Translator

// LiveKitUnfinished finds what those webhooks have left open in a crash.
type LiveKitUnfinished = hooks.Unfinished

type (
	// LiveKitEgress keeps the egresses, and sends their webhooks.
	LiveKitEgress = egress.Tracker
	// LiveKitEgressOptions configure it.
	LiveKitEgressOptions = egress.Options
	// LiveKitIngress keeps the ingresses, and admits their encoders.
	LiveKitIngress = ingress.Service
	// LiveKitIngressOptions configure it.
	LiveKitIngressOptions = ingress.Options
)

// OpenLiveKitEgress reads the stored egresses.
func OpenLiveKitEgress(o LiveKitEgressOptions) (*LiveKitEgress, error) { return egress.Open(o) }

// OpenLiveKitIngress reads the stored ingresses.
func OpenLiveKitIngress(o LiveKitIngressOptions) (*LiveKitIngress, error) { return ingress.Open(o) }

// LiveKit configures the routes for LiveKit's SDKs. They need Options.Admission.
type LiveKit struct {
	Keys auth.Keys
	// NoAutoCreate refuses a client whose room does not exist, unless it has the grant roomCreate.
	NoAutoCreate bool
	// RemoteUnmute lets MutePublishedTrack unmute the track of a LiveKit client.
	RemoteUnmute bool
	// StoresRooms makes the rooms persistent that a backend creates or changes.
	StoresRooms bool
	Agents      *LiveKitAgents  // nil: none
	Egress      *LiveKitEgress  // nil: none
	Ingress     *LiveKitIngress // nil: none
	Joining     *atomic.Int64   // see rtc.Handler.Joining
	// Sessions and Nodes let MoveParticipant reach a client.
	Sessions *LiveKitSessions
	Nodes    nodes.Cluster
}

// liveKitAPI is the handler of the paths below /twirp/, or nil.
func (a *api) liveKitAPI() *twirp.Mux[auth.Claims] {
	if a.LiveKit == nil {
		return nil
	}
	mux := twirp.New(a.liveKitRights, a.Logger)
	mux.Audit, mux.Allow = a.Audit, a.allowLiveKitRequest
	egresses := a.liveKitEgress()
	all := egresses.Rooms
	all.Egress = egresses
	roomservice.Register(mux, all, roomservice.Options{RemoteUnmute: a.LiveKit.RemoteUnmute, Deletions: &a.Admission.Deletions})
	roomservice.Mover{Rooms: all, Phones: a.Telephony, Clients: a.LiveKit.Sessions, Nodes: a.LiveKit.Nodes, AutoCreate: !a.LiveKit.NoAutoCreate}.Register(mux)
	phones.API{Service: a.Telephony, AutoCreate: !a.LiveKit.NoAutoCreate}.Register(mux)
	egresses.Register(mux)
	a.LiveKit.Ingress.Register(mux)
	if a.LiveKit.Agents != nil {
		agents.API{Agents: a.LiveKit.Agents, Rooms: all, AutoCreate: !a.LiveKit.NoAutoCreate}.Register(mux)
	}
	return mux
}

// LiveKitMethods lists the names of all methods below /twirp/.
func LiveKitMethods() []string {
	services := &LiveKit{Agents: &LiveKitAgents{}, Egress: &LiveKitEgress{}, Ingress: &LiveKitIngress{}}
	a := &api{LiveKit: services, Admission: &Admission{Rooms: func() room.Service { return nil }}}
	return a.liveKitAPI().Methods()
}

// servesLiveKit is false on a server without any of LiveKit's or a project's keys.
func (a *api) servesLiveKit(r *http.Request) bool { return a.LiveKit != nil && a.LiveKit.Keys.Serve(r) }

// allowLiveKitRequest does not count the tokens of mere participants, who could otherwise lock their backend out.
func (a *api) allowLiveKitRequest(c auth.Claims) bool {
	return !c.HasAPIGrant() || a.Projects.AllowRequest(c.Caller.Project)
}

// liveKitRights authenticates a request of the server API.
func (a *api) liveKitRights(r *http.Request) (auth.Claims, error) {
	claims, err := a.LiveKit.Keys.FromRequest(r)
	if err != nil {
		return claims, err
	}

	admission := rtc.Admission{Deletions: &a.Admission.Deletions, Removed: a.Admission.Removed}
	return admission.LimitRights(claims)
}

func (a *api) liveKitEgress() egress.API {
	all := a.Admission.liveKitRooms()
	all.Persistent = a.LiveKit.StoresRooms
	return egress.API{Tracker: a.LiveKit.Egress, Rooms: all, Keys: a.LiveKit.Keys}
}

// isTwirp allows for a base URL that ends with a slash.
func isTwirp(r *http.Request) bool {
	return r.Method != http.MethodOptions && strings.HasPrefix(strings.TrimLeft(r.URL.Path, "/"), "twirp/")
}
