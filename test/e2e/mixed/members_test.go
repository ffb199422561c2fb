package mixed

// What a cluster with projects says while its members change.

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"image"
	"image/png"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// grow adds a machine, whose node is yet to be started.
func (l *clinicLab) grow() *spanlab.Node {
	n := l.Grow()
	n.Env["FJ_SIP_IP"] = n.Host.Addr()
	return n
}

// talkAt holds a call whose room and media are on one node, if that is the only one to run.
func (l *clinicLab) talkAt(n *spanlab.Node, k clinicKey, room string, lasts time.Duration) {
	l.t.Helper()
	client := l.mustEnter(n, k, room, "ana")
	time.Sleep(lasts)
	client.hangUp()
	time.Sleep(settleTime)
}

// Neither node has the other in its discovery, so only their disks say that they belong together.
func TestNodeStaysExpectedThroughRestartsOfTheOthers(t *testing.T) {
	for _, mode := range []string{"off", "spanning"} {
		t.Run(mode, func(t *testing.T) {
			withClinics(t, 2, mode, func(t *testing.T, l *clinicLab) {
				first, second, operator := l.node(0), l.node(1), clinicKey{}
				c := l.addClinic("clinic", "")
				leaked := l.addKey(c.path(), "")
				revoke := "DELETE " + c.path() + "/key/" + leaked.ID
				time.Sleep(24 * time.Minute)

				second.Kill(t)
				time.Sleep(15 * time.Second)
				l.talkAt(first, c.Key, "talk", 3*time.Minute)
				l.send(first, operator, revoke, http.StatusServiceUnavailable, "is revoked", "fjord forget "+second.Name)
				l.send(first, leaked, "GET /room", http.StatusUnauthorized)
				l.send(first, c.Key, "GET /usage", http.StatusOK, `"missingNodes":["`+second.Name)
				l.send(first, c.Key, "GET /usage.csv", http.StatusOK, ",3.00,")
				l.send(first, c.Key, "DELETE /room/talk", http.StatusNoContent)

				first.Terminate()
				delete(second.Env, "FJ_DIST_NODES")
				l.launch(second)
				for _, path := range []string{"/usage", "/project", "/key", "/events", "/report", "/cluster/rooms", "/cluster/view"} {
					l.send(second, operator, "GET "+path, http.StatusOK, first.Name)
				}
				l.send(second, operator, "GET /cluster/view", http.StatusOK, "fjord forget "+first.Name)
				l.send(second, operator, "GET /project/other", http.StatusServiceUnavailable, first.Name)
				l.send(second, c.Key, "GET /usage.csv", http.StatusServiceUnavailable, "fjord forget "+first.Name, "partial=true")
				l.send(second, c.Key, "GET /usage.csv?partial=true", http.StatusOK, "!3.00")
				l.send(second, c.Key, "GET /usage.csv?to=1999-12", http.StatusOK)

				l.launch(first)
				l.send(second, leaked, "GET /room", http.StatusUnauthorized)
				l.send(second, c.Key, "GET /usage.csv", http.StatusOK, ",3.00,")
				time.Sleep(time.Second)
				second.Terminate()
				l.send(first, operator, revoke, http.StatusNoContent)

				l.must(first.Forget(second))
				first.Terminate()
				l.launch(first)
				l.send(first, c.Key, "GET /usage", http.StatusOK, `"missingNodes":[]`)
				l.send(first, operator, "DELETE "+c.path()+"/key/"+c.Key.ID, http.StatusNoContent)
			})
		})
	}
}

func TestDiskUnderAnotherNameIsNotMissed(t *testing.T) {
	withClinics(t, 2, "off", func(t *testing.T, l *clinicLab) {
		c, kept, former := l.addClinic("clinic", ""), l.node(0), l.node(1)
		former.Terminate()
		for range 2 {
			l.send(kept, clinicKey{}, "DELETE /project/Clinic", http.StatusServiceUnavailable, c.ID+" is deleted", former.Name)
		}

		disk, err := former.SaveDisk()
		l.must(err)
		renamed := l.Replace(former)
		renamed.Env["FJ_SIP_IP"] = renamed.Host.Addr()
		renamed.RestoreDisk(disk)
		l.launch(renamed)

		l.send(kept, clinicKey{}, "DELETE "+c.path(), http.StatusNoContent)
		testkit.Within(t, 10*time.Second, "no problem names the former node", func() bool {
			return !strings.Contains(l.send(kept, clinicKey{}, "GET /cluster/view", http.StatusOK), "fjord forget")
		})
	})
}

func TestEmptyNodeDoesNotTakeItselfForTheCluster(t *testing.T) {
	withClinics(t, 2, "off", func(t *testing.T, l *clinicLab) {
		c, kept, replaced := l.addClinic("clinic", ""), l.node(0), l.node(1)
		kept.Terminate()
		replaced.Terminate()
		replaced.EmptyDisk()
		l.launch(replaced)

		l.send(replaced, c.Key, "GET /room", http.StatusUnauthorized)
		l.send(replaced, clinicKey{}, "GET /usage.csv", http.StatusServiceUnavailable, kept.Name)
		l.send(replaced, clinicKey{}, "DELETE "+c.path(), http.StatusServiceUnavailable, kept.Name)
		l.send(replaced, clinicKey{}, "DELETE /key/"+l.addKeyAt(replaced).ID, http.StatusNoContent)
	})
}

func (l *clinicLab) addKeyAt(n *spanlab.Node) (k clinicKey) {
	l.t.Helper()
	n.Request(http.MethodPost, "/key", "", &k)
	return k
}

// noisyLogo is a PNG of about 60 kB, as a JSON field.
func noisyLogo(t *testing.T, random *rand.Rand) string {
	t.Helper()
	picture := image.NewGray(image.Rect(0, 0, 244, 244))
	for i := range picture.Pix {
		picture.Pix[i] = byte(random.Uint32())
	}

	var file bytes.Buffer
	encoder := png.Encoder{CompressionLevel: png.NoCompression}
	if err := encoder.Encode(&file, picture); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf(`,"callLogo":%q`, base64.StdEncoding.EncodeToString(file.Bytes()))
}

// logoPaths are those of the projects that a node lists.
func logoPaths(n *spanlab.Node) (paths []string) {
	var all []struct{ CallLogoPath string }
	n.Request(http.MethodGet, "/project", "", &all)
	for _, p := range all {
		if p.CallLogoPath != "" {
			paths = append(paths, p.CallLogoPath)
		}
	}
	return paths
}

// awaitLogos returns when a node serves all of them.
func awaitLogos(t *testing.T, n *spanlab.Node, paths []string) {
	t.Helper()
	testkit.Within(t, time.Minute, n.Name+" has the logos", func() bool {
		for len(paths) > 0 && n.Status(http.MethodHead, paths[0], "") == http.StatusOK {
			paths = paths[1:]
		}
		return len(paths) == 0
	})
}

func TestNewNodeHasTheKeysWhenItIsReadyAndTheLogosSoonAfter(t *testing.T) {
	const projects, logos, kbps = 2000, 500, 50_000
	withClinics(t, 1, "off", func(t *testing.T, l *clinicLab) {
		var all []clinic
		for i := range projects {
			settings := ""
			if i < logos {
				settings = noisyLogo(t, l.random)
			}
			all = append(all, l.addClinic(fmt.Sprint("p", i), settings))
		}
		paths := logoPaths(l.node(0))

		l.SetLinks(netem.Shape{Delay: 25, Kbps: kbps, Queue: 500})
		fresh, began := l.grow(), time.Now()
		fresh.Start()
		testkit.Within(t, time.Minute, "the node is ready", fresh.Ready)
		ready := time.Since(began)

		l.Split(fresh) // so that it cannot ask
		var requests sync.WaitGroup
		for i := range 50 {
			requests.Go(func() { l.send(fresh, all[i*projects/50].Key, "GET /validate", http.StatusOK) })
		}
		requests.Wait()
		fresh.Host.Mend()

		awaitLogos(t, fresh, paths)
		ratio := time.Since(began).Seconds() / (40e6 * 8 / (kbps * 1000))
		t.Logf("it is ready after %s, and has 40 MB after %.2f times the link's time", ready, ratio)
		if len(paths) != logos || ready > 3*time.Second || ratio > 2 {
			t.Errorf("the copy of %d logos is too slow", len(paths))
		}
	})
}

func TestKeyThatCannotBeVerifiedIsNotRefused(t *testing.T) {
	withClinics(t, 2, "transparent", func(t *testing.T, l *clinicLab) {
		far := l.node(1)
		l.Split(far)
		k := l.addClinic("clinic", "").Key
		join, liveKit := k.sign(`"room":"talk","sub":"ana","create":true`), k.sign(`"sub":"ana","video":{"roomJoin":true,"room":"talk"}`)

		for request, bearer := range map[string]string{
			"GET /room": k.Secret, "GET /hls/talk/index.m3u8": k.Secret, "POST /whip/talk": join, "POST /whip/v1": liveKit, "GET /rtc/validate": liveKit,
			"POST /twirp/livekit.RoomService/ListRooms {}": k.sign(`"video":{"roomList":true}`), "GET /agent": k.sign(`"video":{"agent":true}`),
		} {
			l.send(far, clinicKey{Secret: bearer}, request, http.StatusServiceUnavailable, "cannot verify the key yet")
		}
		l.expectRefusal(l.enter(far, k, "talk", "ana"), "Node not ready")
		if heard := l.listen(far, k); !strings.Contains(heard.String(), "StatusServiceRestart") {
			t.Errorf("the server websocket has %q", heard)
		}
	})
}

func TestMetricsNameOnlyTheProjectsThatANodeHasServed(t *testing.T) {
	withClinics(t, 1, standalone, func(t *testing.T, l *clinicLab) {
		n, busy, idle := l.node(0), l.addClinic("busy", ""), l.addClinic("idle", "")
		l.talkAt(n, busy.Key, "talk", 10*time.Second)
		l.send(n, busy.Key, "DELETE /room/talk", http.StatusNoContent)

		_, text, _ := testkit.ReachFrom(n.Host, "http://127.0.0.1:9568", nil).Do(http.MethodGet, "/metrics", "")
		if !strings.Contains(text, `fjord_project_participant_seconds_total{project="`+busy.ID+`"} 10`) || strings.Contains(text, idle.ID) {
			t.Error(text)
		}
	})
}
