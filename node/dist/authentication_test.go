package dist

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"
)

// accepting runs a handshake with a peer that sends the messages, and returns what it was sent.
func accepting(t *testing.T, local Local, arbiter Arbiter, messages ...[]byte) (Peer, []byte, error) {
	conn := &scripted{in: bytes.NewReader(framed(messages...))}
	s := newSession(conn, local)
	s.challenge = fixed
	peer, err := s.run(t.Context(), func(ctx context.Context) error { return s.respond(ctx, arbiter) })
	return peer, conn.out.Bytes(), err
}

// dialing is accepting for the other side.
func dialing(t *testing.T, local Local, messages ...[]byte) (Peer, error) {
	s := newSession(&scripted{in: bytes.NewReader(framed(messages...))}, local)
	s.challenge, s.peer.Name = fixed, "b@h"
	return s.run(t.Context(), func(context.Context) error { return s.initiate(nil) })
}

func helloOf(flags Flags, name string) []byte { return hello{flags: flags, name: name}.append(nil) }

func TestWhichCookiesAreAccepted(t *testing.T) {
	for _, c := range []struct {
		old, peer string
		want      error
	}{
		{"", "c", nil}, {"", "", ErrCookie}, {"", "old", ErrCookie},
		{"old", "c", nil}, {"old", "old", nil}, {"old", "", ErrCookie}, {"old", "other", ErrCookie},
	} {
		local, arbiter := localB, &verdict{status: StatusOK}
		local.OldCookie = c.old
		_, sent, err := accepting(t, local, arbiter, helloOf(DefaultFlags, "a@h"), appendReply(nil, theirs, digest(c.peer, ours)))
		acknowledged := bytes.HasSuffix(sent, appendAck(nil, digest(c.peer, theirs)))
		admitted := slices.Contains(arbiter.asked, "authenticated a@h")
		if !errors.Is(err, c.want) || acknowledged != (c.want == nil) || admitted != (c.want == nil) {
			t.Errorf("%+v: %v; acknowledged: %t, admitted: %t", c, err, acknowledged, admitted)
		}
	}
}

func TestDialedNodeMustProveTheSameCookie(t *testing.T) {
	for _, c := range []struct{ old, peer string }{{"", ""}, {"old", ""}, {"old", "old"}} {
		local := localA
		local.OldCookie = c.old
		_, err := dialing(t, local, status("ok"), challenge{DefaultFlags, theirs, 6, "b@h"}.append(nil), appendAck(nil, digest(c.peer, ours)))
		if !errors.Is(err, ErrCookie) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestEachByteOfADigestCounts(t *testing.T) {
	for i := range 16 {
		wrong := digest("c", ours)
		wrong[i] ^= 1
		_, _, accepted := accepting(t, localB, &verdict{status: StatusOK}, helloOf(DefaultFlags, "a@h"), appendReply(nil, theirs, wrong))
		_, dialed := dialing(t, localA, status("ok"), challenge{DefaultFlags, theirs, 6, "b@h"}.append(nil), appendAck(nil, wrong))
		if !errors.Is(accepted, ErrCookie) || !errors.Is(dialed, ErrCookie) {
			t.Errorf("byte %d: %v, %v", i, accepted, dialed)
		}
	}
}

func TestOnlyCommonFlagsAreInForce(t *testing.T) {
	local := localB
	local.Flags = HiddenFlags
	peer, _, err := accepting(t, local, &verdict{status: StatusOK}, helloOf(DefaultFlags&^Fragments|Mesh, "a@h"), appendReply(nil, theirs, digest("c", ours)))
	if want := HiddenFlags &^ Fragments; err != nil || peer.Flags != want {
		t.Errorf("%v; the flags differ in %v", err, peer.Flags^want)
	}
}

// fixedNamer gives one name to every peer.
type fixedNamer struct {
	verdict
	name string
}

func (n fixedNamer) NewName(string, Flags) (string, uint32, bool) { return n.name, 1, true }

func TestInventedNamesAreChecked(t *testing.T) {
	for _, c := range []struct{ host, name string }{{"a@b", "x@h"}, {"h\n", "x@h"}, {"h\x7f", "x@h"}, {"h", "x"}} {
		_, _, err := accepting(t, localB, &fixedNamer{name: c.name}, helloOf(DefaultFlags|NameMe, c.host))
		if _, refused := errors.AsType[*RefusedError](err); !refused {
			t.Errorf("%q: %v", c, err)
		}
	}
	nameless, named := Local{Name: "h", Flags: DefaultFlags | NameMe, Cookie: "c"}, appendNamed(nil, "x@h", 1)
	for _, message := range [][]byte{appendNamed(nil, "x", 1), named[:len(named)-1]} {
		if _, err := dialing(t, nameless, message); !errors.Is(err, ErrBadHandshake) {
			t.Errorf("%q: %v", message, err)
		}
	}
}

func TestHandshakeMessagesNeedTheirTagAndVersion(t *testing.T) {
	retagged := func(message []byte) []byte { return append([]byte{'x'}, message[1:]...) }
	arbiter, right := &verdict{status: StatusOK}, digest("c", ours)
	_, _, reply := accepting(t, localB, arbiter, helloOf(DefaultFlags, "a@h"), retagged(appendReply(nil, theirs, right)))
	_, _, version := accepting(t, localB, arbiter, append([]byte{tagOldName, 0, 4, 0x07, 0xdf, 0x7f, 0xbd}, "a@h"...))
	_, verdict := dialing(t, localA, retagged(status("ok")))
	_, ack := dialing(t, localA, status("ok"), challenge{DefaultFlags, theirs, 6, "b@h"}.append(nil), retagged(appendAck(nil, right)))
	for name, err := range map[string]error{"reply": reply, "version": version, "status": verdict, "ack": ack} {
		if !errors.Is(err, ErrBadHandshake) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestSizeOfAHandshakeMessage(t *testing.T) {
	for size, want := range map[int]error{maxHandshakeMessage: nil, maxHandshakeMessage + 1: ErrBadHandshake} {
		padded := make([]byte, size)
		copy(padded, helloOf(DefaultFlags, "a@h"))
		if _, _, err := accepting(t, localB, &verdict{status: StatusOK}, padded, appendReply(nil, theirs, digest("c", ours))); !errors.Is(err, want) {
			t.Errorf("%d bytes: %v, want %v", size, err, want)
		}
	}
}

// The end of one handshake would otherwise let a peer reflect the challenge of the other.
func TestHandshakesShareNoChallenge(t *testing.T) {
	local, drawn := localB, []uint32{ours, ours, ours + 1}
	local.Challenges = &Challenges{}
	for _, want := range []uint32{ours, ours + 1} {
		s := newSession(nil, local)
		s.challenge = func() (next uint32, _ error) {
			next, drawn = drawn[0], drawn[1:]
			return next, nil
		}
		if got, err := s.handOut(); got != want || err != nil {
			t.Errorf("%d (%v), want %d", got, err, want)
		}
	}
}

func TestLinkHasLimitsByDefault(t *testing.T) {
	got := NewLink(&scripted{}, localA, Peer{}, LinkOptions{}).opts.Limits
	if got.Bytes != DefaultMaxMessage || got.Elements != DefaultMaxElements || got.Inflated != DefaultMaxInflated {
		t.Errorf("%+v", got)
	}
}

// A panic here would be open to any client of the port.
func TestTruncatedHandshakeMessagesAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		whole []byte
		parse func([]byte) error
	}{
		"name":       {helloOf(DefaultFlags, "a@h"), func(b []byte) error { _, err := parseHello(b); return err }},
		"old name":   {[]byte{tagOldName, 0, 5, 0, 0, 0, 0, 'a'}, func(b []byte) error { _, err := parseHello(b); return err }},
		"challenge":  {challenge{name: "b@h"}.append(nil), func(b []byte) error { _, err := parseChallenge(b); return err }},
		"complement": {appendComplement(nil, 0, 1), func(b []byte) error { _, _, err := parseComplement(b); return err }},
		"named":      {appendNamed(nil, "x@h", 1)[1:], func(b []byte) error { _, _, err := parseNamed(Status(b)); return err }},
	} {
		bad := [][]byte{append([]byte{'x'}, c.whole[1:]...)}
		for size := range c.whole {
			bad = append(bad, slices.Clip(c.whole[:size]))
		}
		for _, b := range bad {
			if err := c.parse(b); !errors.Is(err, ErrBadHandshake) {
				t.Errorf("%s as %q: %v", name, b, err)
			}
		}
		if err := c.parse(c.whole); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
