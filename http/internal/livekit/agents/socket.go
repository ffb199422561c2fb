package agents

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/audit"
	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/dispatch"
	"github.com/fjord-media/fjord/http/internal/sockets"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	maxMessage   = 256 << 10
	registerWait = 10 * time.Second
)

// socket is a sockets.Binary.
type socket interface {
	Read(ctx context.Context) ([]byte, error)
	Send(message []byte)
	Close(code websocket.StatusCode, reason string)
}

// Handler serves the websocket /agent. log may be nil.
func (s *Service) Handler(all *sockets.Sockets, log *audit.Log) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		caller, status, err := s.authenticate(r)
		entry := audit.Entry{Key: caller.Key, Project: caller.Project, Remote: r.RemoteAddr, Method: r.Method, Target: "/agent", Status: status}
		if err != nil {
			s.refused(err)
			log.Write(entry)
			http.Error(w, err.Error(), status)
			return
		}

		c, err := all.NewBinary(r)
		if err != nil {
			s.refused(err)
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}

		defer all.Traffic.Socket()()
		if c.Accept(w, r, maxMessage) {
			defer c.End()
			log.Write(entry)
			s.serve(context.WithoutCancel(r.Context()), c, caller)
		}
	}
}

// authenticate also returns the status of the response.
func (s *Service) authenticate(r *http.Request) (_ project.Caller, status int, _ error) {
	c, err := s.keys.FromRequest(r)
	switch {
	case err != nil:
		return c.Caller, auth.StatusOf(err), err
	case c.Caller.ReadOnly:
		return c.Caller, http.StatusForbidden, auth.ErrReadOnly
	case !c.Video.Agent || c.Video.Room != "" || c.Video.RoomJoin: // the token of a job has the grant too, but must not give access to other rooms
		return c.Caller, http.StatusUnauthorized, errors.New("permissions denied: a worker's token needs the grant agent, and no room or roomJoin")
	case !s.keys.Projects.AllowRequest(c.Caller.Project):
		return c.Caller, http.StatusTooManyRequests, errors.New("the project has exceeded its limit of requests per second")
	}
	return c.Caller, http.StatusSwitchingProtocols, nil
}

func (s *Service) refused(err error) {
	s.warnings.Log(slog.LevelWarn, err.Error(), "agent worker refused", "reason", err)
}

// session is a websocket from its start.
type session struct {
	*Service
	socket     socket
	caller     project.Caller
	worker     *worker // nil before the registration
	registered func()
}

func (s *Service) serve(ctx context.Context, c socket, caller project.Caller) {
	refuse := func(err error) {
		s.refused(err)
		c.Close(websocket.StatusPolicyViolation, err.Error())
	}
	failed := func(error) { c.Close(websocket.StatusInternalError, "") }
	x := session{Service: s, socket: c, caller: caller, registered: run.AfterFunc(registerWait, failed, func() { refuse(errors.New("the worker has not registered in time")) })}
	defer x.end()
	defer s.keys.Projects.AfterRevocation(caller.Key, func() { refuse(errors.New("the worker's key was revoked")) })()
	for {
		data, err := c.Read(ctx)
		if err == nil {
			err = x.receive(data)
		} else if !errors.Is(err, sockets.ErrText) && !errors.Is(err, websocket.ErrMessageTooBig) {
			if x.worker != nil && websocket.CloseStatus(err) < 0 && !errors.Is(err, net.ErrClosed) {
				s.workers.report(dispatch.Report{ID: x.worker.id, Project: caller.Project})
			}
			return
		}
		if err != nil {
			refuse(err)
			return
		}
	}
}

func (x *session) end() {
	if x.registered(); x.worker != nil {
		x.workers.remove(x.worker)
		x.log.Info("agent worker disconnected", "agent", x.worker.agent, "worker", x.worker.id)
	}
}

// receive returns an error that fits into a close frame.
func (x *session) receive(data []byte) error {
	var m lkpb.WorkerMessage
	switch {
	case proto.Unmarshal(data, &m) != nil:
		return errors.New("malformed WorkerMessage")
	case m.GetPing() != nil:
		pong := &lkpb.WorkerPong{LastTimestamp: m.GetPing().Timestamp, Timestamp: time.Now().UnixMilli()}
		send(x.socket, &lkpb.ServerMessage{Message: &lkpb.ServerMessage_Pong{Pong: pong}})
	case (m.GetRegister() != nil) != (x.worker == nil):
		return errors.New("a worker must register first, and only once")
	case m.GetRegister() != nil:
		return x.register(m.GetRegister())
	case m.GetAvailability() != nil:
		x.worker.respond(m.GetAvailability())
	case m.GetUpdateWorker() != nil:
		if x.worker.update(m.GetUpdateWorker()) {
			x.workers.changed.raise()
		}
	case m.GetUpdateJob() != nil:
		x.report(m.GetUpdateJob())
	case m.GetMigrateJob() != nil: // jobs do not depend on a websocket
		x.leases.terminateEnded(x.worker, m.GetMigrateJob().JobIds)
	default:
		x.warnings.Log(slog.LevelWarn, "unsupported", "ignoring an unsupported message of an agent worker; to simulate a job, use CreateDispatch", "worker", x.worker.id)
	}
	return nil
}

func (x *session) register(r *lkpb.RegisterWorkerRequest) error {
	w, err := newWorker(x.socket, x.caller, r)
	if err != nil {
		return err
	}
	response := &lkpb.RegisterWorkerResponse{WorkerId: w.id, ServerInfo: livekit.ServerInfo()}
	if err = x.workers.add(w, &lkpb.ServerMessage{Message: &lkpb.ServerMessage_Register{Register: response}}); err != nil {
		return err
	}
	x.registered()
	x.worker = w
	x.log.Info("agent worker registered", "agent", w.agent, "deployment", w.deployment, "worker", w.id)
	return nil
}

func (x *session) report(u *lkpb.UpdateJobStatus) {
	r := dispatch.Report{ID: fmt.Sprintf("%.32s", u.JobId), Project: x.caller.Project}
	switch u.Status {
	case lkpb.JobStatus_JS_FAILED:
		r.Error = fmt.Sprintf("%.200s", cmp.Or(u.Error, dispatch.UnnamedFailure))
	case lkpb.JobStatus_JS_SUCCESS, lkpb.JobStatus_JS_CANCELLED:
	default:
		return
	}
	x.workers.report(r)
}
