//go:build bench && linux

package bench

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/signalclient"
)

type projectKey struct{ ID, Secret string }

// projectNode has default settings, so it also writes its log.
type projectNode struct {
	*testkit.Fjord
	t *testing.T
}

func startProjectNode(t *testing.T, binary string) projectNode {
	env := map[string]string{"FJ_LIVEKIT_KEYS": liveKitKey + ": " + liveKitSecret, "FJ_RESOURCES_BASE_PATH": t.TempDir(), "GOGC": ""}
	return projectNode{testkit.StartFjord(t, testkit.FjordOptions{Binary: binary, Env: env}).WaitUp(t), t}
}

func (n projectNode) as(token string) caller { return caller{n.t, n.Client(), n.API, token} }

func (n projectNode) addProject(fields string) projectKey {
	var made struct{ Data struct{ Key projectKey } }
	if err := json.Unmarshal([]byte(n.as(testkit.Token).text(http.MethodPost, "/project", fields)), &made); err != nil {
		n.t.Fatal(err)
	}
	return made.Data.Key
}

// cost is the CPU time of a node for one action.
func (n projectNode) cost(times int, action func(i int)) time.Duration {
	before := cpuOf(n.t, n.Pid)
	for i := range times {
		action(i)
	}
	return (cpuOf(n.t, n.Pid) - before) / time.Duration(times)
}

// TestBenchProjects compares a project among 1,000 with the release, in alternating turns.
func TestBenchProjects(t *testing.T) {
	own, released := startProjectNode(t, ""), startProjectNode(t, testkit.ReleaseBinary(t))
	var keys []projectKey
	for i := range 1000 {
		keys = append(keys, own.addProject(fmt.Sprintf(`{"name":"p%d","maxRequestsPerSecond":1000000}`, i)))
	}

	// A collection of the growing heap outweighs a turn, so the turns are short, and their costs are added up.
	var creations, joins [2]time.Duration
	for turn := range 90 {
		for _, side := range []int{turn % 2, 1 - turn%2} {
			n, token := own, keys[1+turn].Secret
			if side == 1 {
				n, token = released, testkit.Token
			}

			creations[side] += n.cost(100, func(int) { n.as(token).send(http.MethodPost, "/room", "", io.Discard) })
		}
	}

	list := own.compareList(keys[0])

	for turn := range 90 {
		for _, side := range []int{turn % 2, 1 - turn%2} {
			n, key := own, keys[1+turn]
			if side == 1 {
				n, key = released, projectKey{liveKitKey, liveKitSecret}
			}

			server := signalclient.Server{Address: n.API[len("http://"):], HTTP: n.Client(), Key: key.ID, Secret: key.Secret}
			joins[side] += n.cost(50, func(i int) {
				if err := server.Visit(t.Context(), signalclient.Participant{Room: fmt.Sprint("hall", turn, "-", i/10), Name: fmt.Sprint(i)}); err != nil {
					t.Fatal(err)
				}
			})
		}
	}

	row("CPU time of POST /room, of the release's", fmt.Sprintf("%.2f", float64(creations[0])/float64(creations[1])), "1.1")
	row("CPU time of a join, of the release's", fmt.Sprintf("%.2f", float64(joins[0])/float64(joins[1])), "1.1")
	row("a list of 10 rooms beside 9,000, of that without them", fmt.Sprintf("%.2f", list), "1")
	own.measureFlood(keys[0])
}

// compareList divides the median time for a project's list by that on a node without other rooms. The
// CPU time would include what the other rooms cost while they are idle.
func (n projectNode) compareList(key projectKey) float64 {
	empty := startProjectNode(n.t, "")
	callers := [2]caller{n.as(key.Secret), empty.as(empty.addProject(`{"name":"p0","maxRequestsPerSecond":1000000}`).Secret)}
	for i := range 20 {
		callers[i%2].text(http.MethodPost, "/room", "")
	}

	var times [2][]time.Duration
	for i := range 10000 {
		began := time.Now()
		callers[i%2].send(http.MethodGet, "/room", "", io.Discard)
		times[i%2] = append(times[i%2], time.Since(began))
	}
	return float64(quantile(times[0], 0.5)) / float64(quantile(times[1], 0.5))
}

func (n projectNode) measureFlood(quiet projectKey) {
	const connections = 8
	medianTime := func() time.Duration {
		var times []time.Duration
		for range 300 {
			time.Sleep(5 * time.Millisecond)
			began := time.Now()
			n.as(quiet.Secret).send(http.MethodGet, "/room", "", io.Discard)
			times = append(times, time.Since(began))
		}
		return quantile(times, 0.5)
	}

	before, loud := medianTime(), n.addProject(`{"name":"loud"}`)
	var (
		floods  sync.WaitGroup
		done    atomic.Bool
		refused atomic.Int64
	)
	for range connections {
		client := testkit.Reach(n.API).As(loud.Secret)
		floods.Go(func() {
			for !done.Load() {
				if status, _, _ := client.Do(http.MethodPost, "/room", "{}"); status == http.StatusTooManyRequests {
					refused.Add(1)
				}
			}
		})
	}

	during := medianTime()
	done.Store(true)
	floods.Wait()
	row(fmt.Sprintf("a request during a flood with %d refusals, of its usual time", refused.Load()), fmt.Sprintf("%.2f", float64(during)/float64(before)), "2")
}
