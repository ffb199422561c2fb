package agents

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/dispatch"
	"github.com/fjord-media/fjord/internal/room"
)

// No dispatch ever gets a second job (fakeWorker.begin), and each has one in the end.
func TestSimulation(t *testing.T) {
	for seed := range uint64(10) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			simulate(t, seed, func(w *world) {
				random := rand.New(rand.NewPCG(seed, 1))
				w.locked(func() { w.loss = 0.05 })
				workers := []*fakeWorker{w.add(1, fakeWorker{})}
				for step := range 50 {
					time.Sleep(time.Duration(random.Int64N(int64(2 * time.Second))))
					workers = w.disturb(random, step, workers)
				}
				w.locked(func() { w.loss = 0 })
				for _, f := range workers {
					if f.fault != "" {
						f.kill()
					}
				}
				w.add(0, fakeWorker{})
				time.Sleep(90 * time.Second)
				w.checkAllServed()
			})
		})
	}
}

func (w *world) disturb(random *rand.Rand, step int, workers []*fakeWorker) []*fakeWorker {
	switch at := random.IntN(3); random.IntN(7) {
	case 0, 1:
		for i := range 1 + random.IntN(3) {
			name := fmt.Sprint("room", step, "-", i)
			w.create(name)
			w.locked(func() { w.owners[room.ID(name)] = []int{0, at} }) // as during a takeover
			w.after(time.Second, func() { w.owners[room.ID(name)] = []int{at} })
		}
	case 2:
		faults := []string{"", "", "", "refuses", "is silent", "never joins", "fails"}
		return append(workers, w.add(at, fakeWorker{fault: faults[random.IntN(len(faults))], load: random.Float32()}))
	case 3:
		workers[random.IntN(len(workers))].kill()
	case 4:
		w.restart(at)
	default:
		w.eachJob(func(j *fakeJob) {
			switch n := random.IntN(12); {
			case !j.connected || j.state != "running":
			case n == 0:
				j.end("finished", room.Left)
			case n == 1:
				j.disconnect(room.NodeLost)
				w.after(8*time.Second, j.join)
			}
		})
	}
	return workers
}

func (w *world) checkAllServed() {
	served := map[room.ID]bool{}
	w.eachJob(func(j *fakeJob) {
		if j.state == "running" || j.state == "finished" {
			served[room.ID(j.Room.Name)] = true
		} else if j.worker.fault == "" && j.state != "killed" {
			w.t.Errorf("a healthy job of room %s was %s", j.Room.Name, j.state)
		}
	})
	w.locked(func() {
		for id, r := range w.rooms {
			if jobs := dispatch.Read(r).Jobs; !served[id] && len(jobs) < dispatch.MaxFailures {
				w.t.Errorf("room %s has no agent: %+v", id, jobs)
			}
		}
	})
}
