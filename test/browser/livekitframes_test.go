//go:build e2e

package browser

// Each table in testdata/livekit/frames has what an SDK sends and waits for, as read in its source. Its lines are:
//
//	open PATH [REQUEST]  replaces the websocket; REQUEST is the JoinRequest of /rtc/v1
//	> REQUEST            sends a SignalRequest
//	< RESPONSE           waits for a SignalResponse with these fields, which no earlier line has taken
//	first RESPONSE       is the same, for the first response on the websocket
//	connected            waits for the peer connections, and for the reliable data channel
//	microphone           adds a track with the id "mic" to the next offer
//	packet               sends the next reliable packet, which the observer must get
//	close                closes the websocket
//	left                 waits until the observer has lost the participant
//
// Messages have the text format of protobuf. In a response, "*" is any text but the empty one, and "$name" also
// gives it a name for later lines. "$token" replaces the first token. "$offer" and "$restart" make an offer.
// The server's offers are answered at once, and so are its requests for m-lines.

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func TestLiveKitFrames(t *testing.T) {
	overlap(t, light)
	l := startLiveKit(t, lkSetup{})
	observer := l.join(t, lkNode, "observer", lkJoin{})
	observer.microphone()

	for _, sdk := range []string{"android", "flutter", "python", "rust", "swift"} {
		t.Run(sdk, func(t *testing.T) {
			table, err := os.ReadFile(filepath.Join(testkit.Root(t), "test/browser/testdata/livekit/frames", sdk+".txt"))
			if err != nil {
				t.Fatal(err)
			}

			grants := map[string]any{"roomJoin": true, "room": l.room, "canUpdateOwnMetadata": true}
			r := &frameReplay{frameClient: newFrameClient(t, l), identity: sdk, observer: observer}
			r.names = map[string]string{"$token": lkToken(l.room, sdk, map[string]any{"video": grants})}
			for i, line := range strings.Split(string(table), "\n") {
				r.step = fmt.Sprintf("%s.txt:%d: %s", sdk, i+1, line)
				r.perform(line)
			}
		})
	}
}

// frameReplay performs the lines of one table.
type frameReplay struct {
	*frameClient
	identity string
	observer *lkPeer
	names    map[string]string
	packets  uint32
}

func (r *frameReplay) perform(line string) {
	verb, text, _ := strings.Cut(line, " ")
	switch verb {
	case "", "#":
	case "open":
		r.open(r.target(text), r.names["$token"])
	case ">":
		request := &lkpb.SignalRequest{}
		r.check(prototext.Unmarshal([]byte(r.expand(text)), request))
		r.send(request)
	case "<":
		r.await(func() bool { return r.take(text) })
	case "first":
		r.await(func() bool { return len(r.responses) > 0 })
		if !r.take(text) {
			r.t.Fatalf("%s: got %v", r.step, r.responses[0])
		}
	case "connected":
		r.await(r.connected)
	case "microphone":
		r.addMicrophone()
	case "packet":
		r.exchangePacket()
	case "close":
		_ = r.ws.CloseNow()
	case "left":
		r.await(paced(func() bool { return !slices.Contains(r.observer.look().Participants, r.identity) }))
	default:
		r.t.Fatalf("%s: unknown verb", r.step)
	}
}

// target returns the path and the query of a websocket.
func (r *frameReplay) target(text string) string {
	path, join, oneConnection := strings.Cut(text, " ")
	if !oneConnection {
		return r.expand(path)
	}

	request := &lkpb.JoinRequest{}
	r.check(prototext.Unmarshal([]byte(r.expand(join)), request))
	wrapped := r.encode(&lkpb.WrappedJoinRequest{JoinRequest: r.encode(request)})
	return path + "?join_request=" + base64.URLEncoding.EncodeToString(wrapped)
}

var frameName = regexp.MustCompile(`\$\w+`)

func (r *frameReplay) expand(text string) string {
	return frameName.ReplaceAllStringFunc(text, func(name string) string {
		if name == "$offer" || name == "$restart" {
			return strings.Trim(strconv.Quote(r.offer(name == "$restart")), `"`)
		}
		return r.names[name]
	})
}

func (r *frameReplay) exchangePacket() {
	r.packets++
	text := fmt.Sprint("packet ", r.packets)
	user := &lkpb.UserPacket{Topic: new("test"), Payload: []byte(text)}
	r.check(r.reliable.Send(r.encode(&lkpb.DataPacket{Sequence: r.packets, Value: &lkpb.DataPacket_User{User: user}})))

	r.await(paced(func() bool { return slices.Contains(r.observer.look().received("data", r.identity), text) }))
}

// take removes the first response that matches a line.
func (r *frameReplay) take(text string) bool {
	want := &lkpb.SignalResponse{}
	r.check(prototext.Unmarshal([]byte(text), want))

	at := slices.IndexFunc(r.responses, func(got *lkpb.SignalResponse) bool {
		// The zero values of these fields are absent from want, but the SDKs depend on them.
		same := got.GetLeave().GetAction() == want.GetLeave().GetAction() &&
			got.GetRequestResponse().GetReason() == want.GetRequestResponse().GetReason()
		return same && r.matches(got.ProtoReflect(), want.ProtoReflect())
	})
	if at < 0 {
		return false
	}
	r.responses = slices.Delete(r.responses, at, at+1)
	return true
}

// matches reports whether got has each field of want. A list needs a match for each element of want.
func (r *frameReplay) matches(got, want protoreflect.Message) bool {
	for field, value := range want.Range {
		if !got.Has(field) {
			return false
		}
		if !field.IsList() {
			if !r.matchesValue(got.Get(field), value) {
				return false
			}
			continue
		}

		candidates := frameList(got.Get(field).List())
		for _, element := range frameList(value.List()) {
			if !slices.ContainsFunc(candidates, func(v protoreflect.Value) bool { return r.matchesValue(v, element) }) {
				return false
			}
		}
	}
	return true
}

func (r *frameReplay) matchesValue(got, want protoreflect.Value) bool {
	switch want := want.Interface().(type) {
	case protoreflect.Message:
		return r.matches(got.Message(), want)
	case string:
		if strings.HasPrefix(want, "$") && (r.names[want] == "" || want == "$token") {
			r.names[want] = got.String()
		}
		return want == "*" || got.String() == r.expand(want)
	}
	return got.Equal(want)
}

func frameList(list protoreflect.List) (values []protoreflect.Value) {
	for i := range list.Len() {
		values = append(values, list.Get(i))
	}
	return values
}

func (c *frameClient) encode(m proto.Message) []byte {
	data, err := proto.Marshal(m)
	c.check(err)
	return data
}
