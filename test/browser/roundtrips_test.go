//go:build e2e

package browser

import (
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// countFlights counts the round trips on the websocket until an answer: each time that the client
// sends after it has received. It also keeps the offers.
const countFlights = `Object.assign(globalThis, { flights: 0, offers: [] });
	let received = true, answered = false;
	globalThis.WebSocket = class extends WebSocket {
		constructor(url) {
			super(url);
			this.addEventListener("message", ({ data }) => {
				received = true;
				answered ||= new TextDecoder().decode(data).includes('"sdpAnswer"');
			});
		}
		send(frame) {
			const text = new TextDecoder().decode(frame);
			if (text.includes('"sdpOffer"')) offers.push(text);
			if (received && !answered && !text.includes('"ping"')) [flights, received] = [flights + 1, false];
			super.send(frame);
		}
	};
	globalThis.usesTURN = async () => {
		const all = await call.getStatistics();
		const pair = all.get([...all.values()].find((r) => r.type === "transport").selectedCandidatePairId);
		return !!all.get(pair.localCandidateId).relayProtocol;
	};`

// behindNAT has a server that knows its public address only from FJ_WEBRTC_TURN_IP, and returns a
// function with which a Chromium joins.
func behindNAT(t *testing.T) (server *testkit.Host, join func(name string) *caller) {
	lab := testkit.NewLab(t)
	server, laptop := lab.AddHost("10.77.0.1/24"), lab.AddHost("10.77.0.10/24")
	laptop.Run("ip", "route", "replace", "default", "via", server.Addr())
	server.Nft("table ip nat { chain in { type nat hook prerouting priority -100; ip daddr 192.0.2.1 dnat to 10.77.0.1; }; }\n")
	node := testkit.StartFjord(t, testkit.FjordOptions{Host: server, Env: map[string]string{
		"FJ_IP": "0.0.0.0", "FJ_PORT": "8080", "FJ_HOST": "10.77.0.1:8080", "FJ_CHECK_ORIGIN": "false",
		"FJ_WEBRTC_TURN_IP": "192.0.2.1", "FJ_WEBRTC_TURN_LISTEN_IP": "0.0.0.0",
	}}).WaitUp(t)
	m, page := &meeting{t: t, node: node, room: node.MustPostRoom(t, "").ID}, "http://10.77.0.1:8080/client.js"
	browser := openOn(t, "chromium", laptop, page)
	return server, func(name string) *caller {
		c := m.caller(browser, name, page)
		c.run(countFlights + `globalThis.call = await sdk.join(url, token); call.show(document.body);
			globalThis.speak = () => {
				const audio = new AudioContext(), tone = new OscillatorNode(audio), { stream } = tone.connect(audio.createMediaStreamDestination());
				tone.start();
				return call.addTrack(stream.getTracks()[0], stream);
			};
			globalThis.hears = () => Object.values(call.getRemoteTracks()).some((t) => t.track) && arrives(Object.values(call.getRemoteTracks())[0]);`)
		return c
	}
}

// Besides those of TCP, the websocket's upgrade, ICE and DTLS, a join waits for two round trips.
func TestRoundTripsOfAJoin(t *testing.T) {
	overlap(t, light)
	_, join := behindNAT(t)
	ana := join("Ana")
	ana.run(`await speak()`)
	ben := join("Ben")
	ben.until("Ana is heard", `hears()`)
	ben.run(`if (flights !== 2) throw new Error(flights + " round trips on the websocket, want 2");
		if (await usesTURN()) throw new Error("the path needs a further round trip for TURN");
		await speak();
		if (/a=candidate|10\.77\.0\.10/.test(offers.join())) throw new Error("an offer has the local address")`)
	ana.until("Ben is heard", `hears()`)
}

// The firewall drops STUN's binding requests unless they are inside TURN.
//
//fjord:soak waits for the server's second offerData; client/test has the rule on simulated time
func TestOnlyTURNPasses(t *testing.T) {
	overlap(t, light)
	server, join := behindNAT(t)
	server.Nft("table ip turn { chain in { type filter hook input priority 0; meta l4proto udp @th,64,16 0x0001 drop; }; }\n")
	ana, ben := join("Ana"), join("Ben")
	ana.run(`await speak()`)
	ben.until("Ana is heard through TURN", `(async () => await hears() && usesTURN())()`)
}
