package node

import "github.com/fjord-media/fjord/node/etf"

// Refuse replies with an error if msg is a request whose sender waits, and reports whether it was
// one. A Message callback passes it what the process does not serve, so that the caller need not
// wait for its timeout. It never blocks.
//
// A system message, which the functions of sys and gen_server:stop send, gets
// {error, {unknown_system_msg, Request}}. A call to a gen_server, gen_statem or gen_event gets
// {error, notsup}.
func (p *Process) Refuse(msg etf.Term) bool {
	t, ok := etf.AsTuple(msg, 3)
	if !ok {
		return false
	}
	var reason etf.Term = etf.Atom("notsup")
	_, isEventCall := t[0].(etf.Pid) // gen_event labels a call with the caller's pid
	switch label, _ := t[0].(etf.Atom); {
	case label == "system":
		reason = etf.Tuple{etf.Atom("unknown_system_msg"), etf.Decoded(t[2])}
	case label != atomGenCall && !isEventCall:
		return false
	}
	r, ok := ParseGen(etf.Tuple{atomGenCall, t[1], t[2]})
	if ok {
		_ = p.PostReply(r, etf.Tuple{atomError, reason}) // fails only when the caller's link is gone or flooded
	}
	return ok
}
