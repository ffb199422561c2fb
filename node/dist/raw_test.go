package dist

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/fjord-media/fjord/node/etf"
)

// A payload stays encoded only for the receiver that asks for that, and never as the reason of an exit signal.
func TestPayloadsThatStayEncoded(t *testing.T) {
	from, to, other := etf.Pid{Node: "a@h", ID: 1}, etf.Pid{Node: "b@h", ID: 2}, etf.Pid{Node: "b@h", ID: 3}
	ref := etf.MakeRef("b@h", 1, 2, 3, 4)
	payload, err := etf.Marshal(struct{ Price int }{3})
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		sig Signal
		raw bool
	}{
		{SigSend{From: from, To: to, Message: payload}, true},
		{SigSend{To: to, Message: payload}, true},
		{SigSend{From: from, To: to, Message: payload, Prio: true}, true},
		{SigSend{From: from, To: other, Message: payload}, false},
		{SigRegSend{From: from, To: "shop", Message: payload}, true},
		{SigAliasSend{From: from, To: ref, Message: payload}, true},
		{SigMonitorExit{From: from, To: other, Ref: ref, Reason: payload}, true},
		{SigExit{From: from, To: to, Reason: payload}, false},
		{SigExit2{From: from, To: to, Reason: payload, Prio: true}, false},
	} {
		out := newOutbox(DefaultFlags)
		out.post(t, c.sig)

		takesRaw := func(t etf.Term) bool { return t == to || t == ref || t == etf.Atom("shop") }
		got, _, _ := feed(bytes.NewReader(out.drain(t)), LinkOptions{Raw: takesRaw})
		if len(got) != 1 {
			t.Fatalf("%+v arrives as %v", c.sig, got)
		}

		arrived := payloadOf(got[0])
		if _, isRaw := arrived.(*etf.Raw); isRaw != c.raw || etf.String(arrived) != "#{price => 3}" {
			t.Errorf("%+v arrives with the %T %v", c.sig, arrived, arrived)
		}
	}
}

func payloadOf(sig Signal) etf.Term {
	v := reflect.ValueOf(sig)
	if message := v.FieldByName("Message"); message.IsValid() {
		return message.Interface()
	}
	return v.FieldByName("Reason").Interface()
}
