package component

import (
	"io"
	"regexp"
	"strings"
	"sync"
	"unicode"

	"github.com/fjord-media/fjord/internal/rules/roomerr"
)

// Errors of calls.
var (
	ErrPhoneNumber = roomerr.New("invalid_phone_number", 400, "", "invalid phone number")
	ErrInCall      = roomerr.New("already_in_call", 400, "", "already in a call")
	ErrCallLimit   = roomerr.New("call_limit", 503, "", "the node carries no more calls")
	ErrDTMF        = roomerr.New("invalid_dtmf", 400, "", "invalid DTMF digits")
	ErrDTMFQueue   = roomerr.New("dtmf_queue_full", 409, "", "too many DTMF digits are queued")
	ErrNoCallAudio = roomerr.New("no_call_audio", 409, "", "the call carries no audio to the phone")
)

// MaxDTMF is how many DTMF digits may wait to be sent.
const MaxDTMF = 256

// callState is the one call of a component.
type callState struct {
	mu       sync.Mutex
	dialled  bool
	status   CallStatus
	sendDTMF func(digits string) error
}

// maxDigits is well above the 15 digits of E.164, for the prefixes of providers and exchanges.
const maxDigits = 64

// trunkPrefix matches the (0) behind a country code, which only national calls dial.
var trunkPrefix = regexp.MustCompile(`^([^0-9]*[0-9]+[^(]*)\( *0 *\)`)

// PhoneNumber reads a number as users write it: with blanks, dots, dashes and brackets. A pasted
// one may also have a line break at its ends, and invisible marks of the text's direction.
func PhoneNumber(text string) (string, error) {
	number := strings.Map(func(r rune) rune {
		if strings.ContainsRune("\t.()/", r) || unicode.In(r, unicode.Zs, unicode.Pd, unicode.Cf) {
			return -1
		}
		return r
	}, trunkPrefix.ReplaceAllString(strings.TrimSpace(text), "$1"))
	digits := strings.TrimPrefix(number, "+")
	if digits == "" || len(digits) > maxDigits || strings.Trim(digits, "0123456789") != "" {
		return "", ErrPhoneNumber
	}
	return number, nil
}

// Caller is a Kind that makes calls.
type Caller interface {
	// Reserve takes what one call needs, without waiting. Error: ErrCallLimit.
	Reserve() (io.Closer, error)
}

// Call is a request to call a number.
type Call struct {
	Number   string
	Reserved io.Closer // of Caller.Reserve; the receiver closes it
}

// Dial has the component call a number. It makes one call in its life; after ErrCallLimit it
// may try again.
func (s *Seat) Dial(k Kind, number string) error {
	s.call.mu.Lock()
	defer s.call.mu.Unlock()
	if s.call.dialled {
		return ErrInCall
	}
	call := Call{Number: number}
	if caller, ok := unwrap(k).(Caller); ok {
		var err error
		if call.Reserved, err = caller.Reserve(); err != nil {
			return err
		}
	}
	s.call.dialled, s.call.status.PhoneNumber = true, number
	s.setCall(CallStatus{State: CallDialing})
	s.calls <- call
	return nil
}

// unwrap is the Kind inside of those that decorate it.
func unwrap(k Kind) Kind {
	if outer, ok := k.(interface{ Unwrap() Kind }); ok {
		return unwrap(outer.Unwrap())
	}
	return k
}

// endCalls reports the end of a call that has none yet, releases what a call has reserved that the
// component never took, and refuses later ones.
func (s *Seat) endCalls(cause error) {
	s.call.mu.Lock()
	defer s.call.mu.Unlock()
	s.call.dialled, s.call.sendDTMF = true, nil
	if s.call.status.State != "" {
		s.setCall(s.lastCallStatus(cause))
	}
	select {
	case call := <-s.calls:
		if call.Reserved != nil {
			_ = call.Reserved.Close()
		}
	default:
	}
}

// AcceptDTMF sets the function that queues valid digits for the phone.
func (s *Seat) AcceptDTMF(send func(digits string) error) {
	s.call.mu.Lock()
	defer s.call.mu.Unlock()
	s.call.sendDTMF = send
}

// SendDTMF queues the digits 0 to 9, *, # and A to D; a comma is a pause. Errors: ErrDTMF,
// ErrDTMFQueue, ErrNoCallAudio.
func (s *Seat) SendDTMF(digits string) error {
	if digits == "" || len(digits) > MaxDTMF || strings.Trim(digits, "0123456789*#ABCDabcd,") != "" {
		return ErrDTMF
	}
	s.call.mu.Lock()
	defer s.call.mu.Unlock()
	if s.call.sendDTMF == nil {
		return ErrNoCallAudio
	}
	return s.call.sendDTMF(strings.ToUpper(digits))
}

// HangUp ends the component's call, or the wish for one.
func (s *Seat) HangUp() { s.hangUp.Do(func() { close(s.hungUp) }) }

// Calls has the number to call, when there is one.
func (s *Seat) Calls() <-chan Call { return s.calls }

// HungUp is closed when the call is to end.
func (s *Seat) HungUp() <-chan struct{} { return s.hungUp }
