// Package sockets serves the websockets of a node: /socket/peer/websocket for the peers of
// rooms, /socket/agent/websocket for agents, /socket/server/websocket for servers that want notifications.
package sockets

import (
	"context"
	"log/slog"
	"net/http"
	"strings"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/http/internal/access"
	"github.com/fjord-media/fjord/http/internal/audit"
	"github.com/fjord-media/fjord/http/internal/metrics"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/events/notification"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/budget"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/services/projects"
)

// Options configure both websockets.
type Options struct {
	// Join is that of a room.Service.
	Join     func(ctx context.Context, id room.ID, peer string, sink room.PeerSink) (room.PeerSession, error)
	Tokens   *token.Signer
	Admitter Admitter // nil: no join tokens
	Token    string   // the API token
	Old      access.OldToken
	Projects *projects.Registry // nil: there are no keys
	Audit    *audit.Log
	Origins  access.Origins // whom to let in
	Logger   *slog.Logger
	Traffic  *metrics.Traffic // counts slow clients; nil: they are not exported
	// RestartedAt is the start of a node that signs with a generated key, in Unix milliseconds. An older
	// token whose room is gone gets "invalid token", as on Fishjam, whose key ends with its process.
	// Clients ask their backend for a new token after that reason, but not after "room not found".
	RestartedAt int64
	// AnnouncesHosts says that SetHosts is in use. The call page may then send requests to other hosts.
	AnnouncesHosts bool
}

// SocketOptions is the name by which the options of Sockets are known outside.
type SocketOptions = Options

// Sockets are the websockets of a node: those of peers and those of servers
// that want notifications.
type Sockets struct {
	SocketOptions
	Budgets *budget.Ledger // of the clients on this node, for all their connections

	group      *run.Group
	topics     topics // of the backends that see all
	ofProjects projectTopics
	clock      clock
	waiting    waiting
	hosts      otherHosts
}

// New makes them. Close ends what they started.
func New(ctx context.Context, opts Options) *Sockets {
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.DiscardHandler)
	}
	if opts.Traffic == nil {
		opts.Traffic = metrics.NewTraffic()
	}
	return &Sockets{
		SocketOptions: opts, Budgets: budget.NewLedger(opts.Logger),
		clock: defaultClock(), topics: newTopics(), group: run.NewGroup(context.WithoutCancel(ctx), "sockets", opts.Logger),
	}
}

// Notify sends a server notification, of a room of whatever node, to all that
// subscribed. It does not block; notifications of one room stay in order.
func (s *Sockets) Notify(e room.Event) {
	var encoded []byte
	for _, t := range [...]*topics{&s.topics, s.ofProjects.find(project.Of(e.Room()))} {
		if t == nil || t.of(e) == nil || t.of(e).empty() {
			continue
		}
		if encoded == nil {
			message, ok := notification.Encode(e)
			if !ok {
				return
			}
			encoded = frame(message)
		}
		t.of(e).send(encoded)
	}
}

// ReportGap closes the sockets that subscribe to events, because they have missed some.
func (s *Sockets) ReportGap() {
	s.topics.reportGap()
	for _, t := range s.ofProjects.all() {
		t.reportGap()
	}
}

// Report sends a node's metrics report, a JSON object, to all that subscribed.
func (s *Sockets) Report(json string) {
	if !s.topics.reports.empty() {
		s.topics.reports.send(frame(notification.EncodeReport(json)))
	}
	s.ofProjects.report(json)
}

// Reported says whether anybody subscribed to metrics reports.
func (s *Sockets) Reported() bool {
	return !s.topics.reports.empty() || len(s.ofProjects.wantingReports()) > 0
}

// Close ends all sockets, going away, and waits for that until ctx is done.
func (s *Sockets) Close(ctx context.Context) error { return s.group.StopAndWait(ctx) }

// Handler is who answers a path of ours, else nil. Socket requests pass
// nothing of what REST requests do.
func (s *Sockets) Handler(path string) http.HandlerFunc {
	if s == nil {
		return nil
	}
	switch strings.Trim(path, "/") {
	case "socket/peer/websocket":
		return s.servePeer
	case "socket/agent/websocket":
		return s.serveAgent
	case "socket/server/websocket":
		return s.serveServer
	}
	return nil
}

// maxFirstMessage is the largest message of a socket that has not authenticated, in
// bytes, beside the API token: it holds a token.
const maxFirstMessage = 8 << 10

// accept makes a socket of a request and has its writer run; nil: the request
// was answered with an error. The caller reads until read fails, then ends.
// Messages may have limit bytes once the socket has authenticated.
func (s *Sockets) accept(w http.ResponseWriter, r *http.Request, name string, limit int64) *socket {
	mode := websocket.CompressionDisabled // notifications share their frames, and agents send PCM
	if name == "peer" {
		mode = peerCompression(r)
	}
	ws, conn, ok := upgrade(w, r, s.Origins.Allows, mode)
	if !ok {
		return nil
	}
	s.Logger.Info("New incoming " + name + " WebSocket connection, accepting")
	socket := newSocket(ws, conn, s.clock, limit)
	socket.compresses = negotiatedCompression(w.Header())
	socket.setReadLimit(int64(maxFirstMessage + max(len(s.Token), len(s.Old.Token))))
	socket.greeted = s.waiting.add(socket)
	if !s.startWriter(socket, name, r.RemoteAddr) {
		socket.greeted()
		return nil
	}
	return socket
}

// startWriter closes the socket and reports false if the node stops.
func (s *Sockets) startWriter(socket *socket, name, client string) bool {
	started := s.group.GoOwned(name, socket.crash, func(ctx context.Context) error {
		_ = socket.write(ctx) // how a client went is no news, but for one that has missed something
		if socket.wasSlow() || socket.conn.late.Load() {
			level := slog.LevelWarn // a server has missed notifications
			if name == "peer" {
				level = slog.LevelInfo // phones lose their network every day
			}
			article := map[bool]string{false: "A ", true: "An "}[name == "agent"]
			s.Logger.Log(ctx, level, article+name+" WebSocket was closed because its client does not read what it is sent", "client", client)
			s.Traffic.SlowSocket()
		}
		return nil
	})
	if !started {
		_ = socket.ws.CloseNow()
	}
	return started
}
