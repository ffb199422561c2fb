package mixed

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/s3model"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func TestRemovalRevokesAnUndatedToken(t *testing.T) {
	inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
		sign := func(dates string) string {
			return testkit.SignJWT(grantsSecret, `{"alg":"HS256"}`, fmt.Sprintf(
				`{"iss":"key","sub":"ana",%s"exp":%d,"video":{"roomJoin":true,"room":"r"}}`, dates, time.Now().Add(6*time.Hour).Unix()))
		}

		first := sign("")
		l.join(first)
		l.call("RemoveParticipant", "")
		l.refuses(first)

		second := sign(`"nbf":0,`)
		time.Sleep(2 * time.Second)
		client := l.join(second)
		l.refuses(first)

		_ = client.ws.CloseNow()
		time.Sleep(tombstoneGone)
		l.join(client.refresh)
		l.rest(http.MethodDelete, "/peer/"+l.ana().ID, "")

		for _, ending := range []string{"peer timeout", "SIGKILL"} {
			endings()[ending](l)
			l.refuses(first)
			l.refuses(second)
		}
		l.join(sign(""))
	})
}

func TestRoomsAndDispatchesTakeLiveKitsMetadata(t *testing.T) {
	inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
		const limit = 512 << 10
		first, second := strings.Repeat("<a\"b>\né", limit/8), strings.Repeat("y", limit)
		quoted, _ := json.Marshal(first)
		worker := registerWorker(t, l.entry, "")
		expectJob := func(want string) {
			t.Helper()
			job := worker.read().GetAvailability().GetJob()
			worker.send(&lkpb.WorkerMessage{Message: &lkpb.WorkerMessage_Availability{Availability: &lkpb.AvailabilityResponse{JobId: job.GetId(), Available: true}}})
			if job = worker.read().GetAssignment().GetJob(); job.GetMetadata() != want || job.GetRoom().GetMetadata() != first {
				t.Fatalf("the job has %d bytes, and its room %d", len(job.GetMetadata()), len(job.GetRoom().GetMetadata()))
			}
		}
		enter := func(identity, want string) rtcSocket {
			t.Helper()
			client := dialRTC(t, l.entry, l.token(identity, ""))
			client.ws.SetReadLimit(-1)
			if got := client.await("join").GetJoin().GetRoom().GetMetadata(); got != want {
				t.Fatalf("%s joins with %d bytes", identity, len(got))
			}
			return client
		}

		time.Sleep(2 * time.Second) // nodes exchange their workers every second
		l.twirp("RoomService/CreateRoom", "r", fmt.Sprintf(`{"name":"r","metadata":%s,"agents":[{"agentName":"tutor","metadata":%[1]s}]}`, quoted))
		expectJob(first)
		l.twirp("AgentDispatchService/CreateDispatch", "r", `{"room":"r","agentName":"tutor","metadata":"`+second+`"}`)
		expectJob(second)
		_ = worker.ws.CloseNow()

		client := enter("ana", first)
		l.twirp("RoomService/UpdateRoomMetadata", "r", `{"room":"r","metadata":"`+second+`"}`)
		for got := first; got != second; {
			got = client.await("room_update").GetRoomUpdate().GetRoom().GetMetadata()
		}
		if l.routing == "transparent" { // its rooms end with their node
			return
		}

		l.restartAll(syscall.SIGKILL, time.Second)
		awaitSigning(t, l.Cluster, l.routing)
		enter("ben", second)
		if list := l.twirp("AgentDispatchService/ListDispatch", "r", `{"room":"r"}`); len(list) < 4*limit {
			t.Errorf("after a restart, the dispatches and their jobs have %d bytes", len(list))
		}
	})
}

func TestBackupHasNoSecretOfAnEgress(t *testing.T) {
	env := map[string]string{"FJ_SECRET_KEY_BASE": strings.Repeat("k", 64)}
	for _, mode := range []string{standalone, "spanning"} {
		t.Run(mode, func(t *testing.T) {
			withServices(t, 1, mode, env, func(t *testing.T, l *serviceLab) {
				n, bucket := l.Nodes[0], serveStore(t, l.Clients, s3model.New(s3model.Kind{}))
				s3 := fmt.Sprintf(`"s3":{"accessKey":"a","secret":%q,"sessionToken":%[1]q,"bucket":"media","endpoint":%q}`, hiddenSecret, bucket)
				l.twirp(n, "RoomService/CreateRoom", `{"name":"talk","egress":{"tracks":{`+s3+`}}}`, http.StatusOK)
				l.twirp(n, startEgress, `{"roomName":"talk","audioOnly":true,"file":{`+s3+`}}`, http.StatusOK)

				backup := backupOf(t, n)
				if text := string(backup); strings.Contains(text, hiddenSecret) || !strings.Contains(text, "secretAccessKey") {
					t.Error("the backup has a secret, or lacks the egress")
				}

				n.Kill(t)
				giveState(t, n, backup)
				n.Env["FJ_SECRET_KEY_BASE_OLD"], n.Env["FJ_SECRET_KEY_BASE"] = n.Env["FJ_SECRET_KEY_BASE"], strings.Repeat("n", 64)
				for range 2 { // the second start ends the rotation
					l.launch(n)
					time.Sleep(20 * time.Second)
					l.expect(n.Fjord, apiRequest{http.MethodGet, "/room/talk", ""}, http.StatusOK, `"type":"recording"`, "!sealed:")
					if lines := n.Matches("cannot be decrypted"); len(lines) > 0 {
						t.Error(lines)
					}
					n.Kill(t)
					delete(n.Env, "FJ_SECRET_KEY_BASE_OLD")
				}
			})
		})
	}
}

func TestMisspeltRestrictionOfATokenFailsItsJoin(t *testing.T) {
	inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
		expect := func(token string, want int, cause string) {
			t.Helper()
			if status, text := l.fetch(l.entry, "/rtc/validate", token, ""); status != want || !strings.Contains(text, cause) {
				t.Errorf("%d %s, want %d %s", status, text, want, cause)
			}
		}
		withConfig := testkit.SignJWT(grantsSecret, `{"alg":"HS256"}`,
			`{"iss":"key","sub":"ben","exp":4e9,"room_config":{"maxParticipants":2},"video":{"roomJoin":true,"room":"r"}}`)

		expect(withConfig, http.StatusBadRequest, "did you mean roomConfig?")
		l.join(l.token("ana", `,"canDoMore":false`))
		expect(withConfig, http.StatusOK, "success")
		expect(l.token("ben", `,"canPublsh":false`), http.StatusBadRequest, "did you mean canPublish?")
	})
}
