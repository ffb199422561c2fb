package agents

import (
	"context"
	"encoding/json"
	"io"
	"slices"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// pipe is a socket.
type pipe struct {
	in, out chan []byte
	closed  chan string
}

func newPipe() *pipe {
	return &pipe{make(chan []byte, 1000), make(chan []byte, 1000), make(chan string, 2)}
}

func (p *pipe) Send(m []byte)                               { p.out <- m }
func (p *pipe) Close(_ websocket.StatusCode, reason string) { p.closed <- reason }

func (p *pipe) Read(ctx context.Context) ([]byte, error) {
	select {
	case m := <-p.in:
		return m, nil
	case <-ctx.Done():
		return nil, io.EOF
	}
}

func wire(m any) []byte {
	var all lkpb.WorkerMessage
	switch m := m.(type) {
	case *lkpb.RegisterWorkerRequest:
		all.Message = &lkpb.WorkerMessage_Register{Register: m}
	case *lkpb.AvailabilityResponse:
		all.Message = &lkpb.WorkerMessage_Availability{Availability: m}
	case *lkpb.UpdateWorkerStatus:
		all.Message = &lkpb.WorkerMessage_UpdateWorker{UpdateWorker: m}
	case *lkpb.UpdateJobStatus:
		all.Message = &lkpb.WorkerMessage_UpdateJob{UpdateJob: m}
	case *lkpb.MigrateJobRequest:
		all.Message = &lkpb.WorkerMessage_MigrateJob{MigrateJob: m}
	case *lkpb.WorkerPing:
		all.Message = &lkpb.WorkerMessage_Ping{Ping: m}
	}
	data, _ := proto.Marshal(&all)
	return data
}

// fakeWorker reconnects to the next node when its own stops. Its jobs continue meanwhile.
type fakeWorker struct {
	agent, fault, identity string
	deployment             string
	load                   float32

	w    *world
	pipe *pipe
	stop func()
}

func (w *world) add(at int, f fakeWorker) *fakeWorker {
	alive, stop := context.WithCancel(w.actors.Context())
	f.w, f.stop = w, stop
	w.actors.Go("worker", func(context.Context) error {
		for ; alive.Err() == nil; at++ {
			f.connect(alive, w.node(at%len(w.nodes)).agents)
			time.Sleep(2 * time.Second)
		}
		return nil
	})
	return &f
}

func (f *fakeWorker) connect(alive context.Context, s *Service) {
	ctx, cancel := context.WithCancel(s.group.Context())
	defer cancel()
	p := newPipe()
	p.in <- wire(&lkpb.RegisterWorkerRequest{AgentName: f.agent, Deployment: f.deployment})
	p.in <- wire(&lkpb.UpdateWorkerStatus{Load: f.load, Draining: f.fault == "is full"})
	f.w.locked(func() { f.pipe = p })
	go s.serve(ctx, p, project.Caller{Key: "key"})
	for {
		select {
		case <-ctx.Done():
			return
		case <-alive.Done():
			return
		case data := <-p.out:
			var m lkpb.ServerMessage
			_ = proto.Unmarshal(data, &m)
			f.w.locked(func() { f.receive(&m) })
		}
	}
}

func (f *fakeWorker) receive(m *lkpb.ServerMessage) {
	if job := m.GetAvailability().GetJob(); job != nil && f.fault != "is silent" {
		f.pipe.in <- wire(&lkpb.AvailabilityResponse{JobId: job.Id, Available: f.fault != "refuses", Terminate: f.fault == "declines", ParticipantIdentity: f.identity})
	}
	if a := m.GetAssignment(); a != nil {
		f.begin(a)
	}
	for _, j := range f.w.jobs {
		if j.worker == f && j.Id == m.GetTermination().GetJobId() && f.fault != "stays" {
			j.end("terminated", room.Left)
		}
	}
}

// begin checks the invariant.
func (f *fakeWorker) begin(a *lkpb.JobAssignment) {
	w := f.w
	claims, err := testKeys.Verify(context.Background(), a.Token)
	if err != nil || claims.Issuer != "key" || claims.Video.Room != a.Job.Room.Name || a.Job.AgentName != f.agent {
		w.t.Errorf("job %v has the token %+v: %v", a.Job, claims, err)
	}
	for _, j := range w.jobs {
		if j.DispatchId == a.Job.DispatchId && (j.state == "running" || j.state == "finished") {
			w.t.Errorf("room %s gets a job, although one is %s", j.Room.Name, j.state)
		}
	}
	j := &fakeJob{Job: a.Job, worker: f, claims: claims, state: "running"}
	switch w.jobs = append(w.jobs, j); f.fault {
	case "never joins":
		j.state = "stuck"
	case "fails":
		j.state = "failed"
		f.pipe.in <- wire(&lkpb.UpdateJobStatus{JobId: j.Id, Status: lkpb.JobStatus_JS_FAILED})
	default:
		w.after(time.Second, j.join)
	}
}

func (f *fakeWorker) kill() {
	f.stop()
	f.w.eachJob(func(j *fakeJob) {
		if j.worker == f && j.state == "running" {
			j.state = "killed"
			f.w.after(room.ResumeWait, func() { j.disconnect(room.ConnectionLost) })
		}
	})
}

// The methods of fakeJob need the world's lock.
type fakeJob struct {
	*lkpb.Job
	worker    *fakeWorker
	claims    auth.Claims
	state     string
	connected bool
}

func (w *world) eachJob(f func(*fakeJob)) {
	w.locked(func() {
		for _, j := range w.jobs {
			f(j)
		}
	})
}

func (j *fakeJob) identity() room.Identity {
	id, _ := room.ReadIdentity(j.claims.Subject, map[string]any{livekit.KindAttribute: j.claims.Kind})
	return id
}

func (j *fakeJob) join() {
	if w := j.worker.w; j.state == "running" {
		r := w.rooms[room.ID(j.Room.Name)]
		var metadata any
		_ = json.Unmarshal(livekit.Profile{SID: livekit.NewParticipantSID(j.Id), Attributes: j.claims.Attributes}.Encode(), &metadata)
		r.Peers = append(slices.Clone(r.Peers), room.Peer{ID: j.Id, Status: room.Connected, Identity: j.identity(), Metadata: metadata})
		w.rooms[r.ID], j.connected = r, true
		w.notify(room.PeerConnected{ID: r.ID, Identity: j.identity()})
	}
}

func (j *fakeJob) disconnect(reason room.Disconnect) {
	if w := j.worker.w; j.connected {
		r := w.rooms[room.ID(j.Room.Name)]
		r.Peers = slices.DeleteFunc(slices.Clone(r.Peers), func(p room.Peer) bool { return p.ID == j.Id })
		w.rooms[r.ID], j.connected = r, false
		w.notify(room.PeerDisconnected{ID: r.ID, Identity: j.identity(), Reason: reason})
	}
}

func (j *fakeJob) end(state string, reason room.Disconnect) {
	if j.state == "running" || j.state == "stuck" {
		j.state = state
		j.disconnect(reason)
	}
}
