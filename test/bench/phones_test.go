//go:build bench && linux

package bench

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

// phoneBench is a server whose rooms have two phones each, which talk all the time.
type phoneBench struct {
	*testkit.Fjord
	t       *testing.T
	address string
	phones  []*telephone.Phone
}

func startPhoneBench(t *testing.T, binary string, env map[string]string) *phoneBench {
	t.Helper()
	env["FJ_COMPONENTS_USED"], env["FJ_SIP_IP"], env["FJ_SIP_PORT"] = "sip", "127.0.0.1", testkit.FreePortText(t)
	return &phoneBench{Fjord: testkit.StartFjord(t, testkit.FjordOptions{Binary: binary, Env: env}).WaitUp(t), t: t, address: "127.0.0.1:" + env["FJ_SIP_PORT"]}
}

func (b *phoneBench) post(path, format string, args ...any) (id string) {
	b.t.Helper()
	status, text, err := b.Do("POST", path, fmt.Sprintf(format, args...))
	if err != nil || status != 201 {
		b.t.Fatalf("%s: %d %s, %v", path, status, text, err)
	}
	var created struct{ Data struct{ ID string } }
	_ = json.Unmarshal([]byte(text), &created) // a call has none
	return created.Data.ID
}

// grow returns when there are so many calls, and each new phone hears the other one of its room.
func (b *phoneBench) grow(calls int, connect func(room int, phone *telephone.Phone)) {
	before := len(b.phones)
	for i := before; i < calls; i++ {
		if i%2 == 0 {
			b.post("/room", `{"roomId":"r%d"}`, i/2)
		}
		b.phones = append(b.phones, telephone.NewPhone(b.t))
		b.phones[i].Play(400 + i%2*200)
		connect(i/2, b.phones[i])
	}
	for i := before; i < calls; i++ {
		testkit.Within(b.t, time.Minute, "a phone hears its room", func() bool { return b.phones[i].Tone(float64(600-i%2*200)) > 0.8 })
	}
}

// TestBenchPhoneCalls compares incoming calls with the outgoing ones of release 0.4.0, in the same seconds.
func TestBenchPhoneCalls(t *testing.T) {
	const compared, window = 10, 20 * time.Second
	released, ok := testkit.ReleaseBinary(t, "24202af3")
	if !ok {
		t.Skip("this clone lacks release 0.4.0")
	}
	old, provider := startPhoneBench(t, released, map[string]string{}), telephone.NewProvider(t)
	options, _ := json.Marshal(provider.Options())
	old.grow(compared, func(room int, phone *telephone.Phone) {
		id := old.post(fmt.Sprintf("/room/r%d/component", room), `{"type":"sip","options":%s}`, options)
		old.post(fmt.Sprintf("/sip/r%d/%s/call", room, id), `{"phoneNumber":"1"}`)
		provider.Answer(phone)
	})
	b := startPhoneBench(t, "", map[string]string{"FJ_SIP_DIAL_IN": "true", "FJ_SIP_RTP_PORT_RANGE": "22000-22399"})
	b.post("/telephony/trunk", `{"direction":"inbound","allowedAddresses":["127.0.0.1"]}`)
	for room := range 50 {
		b.post("/telephony/rule", `{"numbers":["%d"],"roomId":"r%[1]d"}`, room)
	}
	dialIn := func(room int, phone *telephone.Phone) {
		if status := telephone.NewCaller(t, b.address, fmt.Sprint(len(b.phones)), fmt.Sprint(room)).Call(phone); status != 200 {
			t.Fatalf("call %d: status %d", len(b.phones), status)
		}
	}
	b.grow(compared, dialIn)
	outgoing, incoming := cpuOf(t, old.Pid), cpuOf(t, b.Pid)
	time.Sleep(window)
	outgoing, incoming = cpuOf(t, old.Pid)-outgoing, cpuOf(t, b.Pid)-incoming
	share := func(d time.Duration) float64 { return 100 * d.Seconds() / window.Seconds() / compared }
	t.Logf("CPU per call: incoming %.2f %% of a core, outgoing in 0.4.0 %.2f %%, ratio %.2f", share(incoming), share(outgoing), share(incoming)/share(outgoing))
	old.Kill(t)

	calls, memory := compared, rss(t, b.Pid)
	for _, next := range []int{40, 70, 100} {
		b.grow(next, dialIn)
		time.Sleep(window / 4)
		now := rss(t, b.Pid)
		t.Logf("%d calls: %d kB resident, %d kB for each call since %d", next, now>>10, (now-memory)>>10/(next-calls), calls)
		calls, memory = next, now
	}
}
