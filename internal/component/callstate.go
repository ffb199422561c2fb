package component

import (
	"errors"
	"strings"
)

// States of a call.
const (
	CallIdle     = "idle" // the component has not dialed
	CallDialing  = "dialing"
	CallRinging  = "ringing"
	CallAnswered = "answered"
	CallEnded    = "ended"
)

// Reasons for which a call ends.
const (
	CallLocalHangup    = "local_hangup"
	CallRemoteHangup   = "remote_hangup"
	CallTransferred    = "transferred"
	CallRemoved        = "removed"
	CallBusy           = "busy"
	CallDeclined       = "declined"
	CallNoAnswer       = "no_answer"
	CallNotFound       = "not_found"
	CallRejected       = "rejected"
	CallUnreachable    = "unreachable"
	CallMediaTimeout   = "media_timeout"
	CallSessionTimeout = "session_timeout"
	CallFailed         = "failed"
)

// CallStatus is the state of a phone call. Only an ended call has the last three fields.
type CallStatus struct {
	State       string
	PhoneNumber string
	Reason      string
	SIPStatus   int    // of the response that ended it, or 0
	Detail      string // the cause in words, if there is more to say
}

// Fields are those that the REST API shows.
func (c CallStatus) Fields() map[string]any {
	fields := map[string]any{"state": c.State}
	for name, text := range map[string]string{"phoneNumber": c.PhoneNumber, "reason": c.Reason, "detail": c.Detail} {
		if text != "" {
			fields[name] = text
		}
	}
	if c.SIPStatus != 0 {
		fields["sipStatus"] = c.SIPStatus
	}
	return fields
}

// SetCall reports a new state of the component's call. A call that the component leaves without
// an end gets one when Run returns.
func (s *Seat) SetCall(status CallStatus) {
	s.call.mu.Lock()
	defer s.call.mu.Unlock()
	s.setCall(status)
}

// setCall is called with s.call.mu held, which keeps the reports in order.
func (s *Seat) setCall(status CallStatus) {
	if s.call.status.State == CallEnded {
		return
	}
	status.PhoneNumber = s.call.status.PhoneNumber
	status.Detail = strings.ToValidUTF8(status.Detail, "\uFFFD") // Protobuf refuses anything else
	s.call.status = status
	s.Save(CallStatus{State: status.State, PhoneNumber: status.PhoneNumber})
	s.logCall(status)
	s.Set("call", status.Fields())
	if s.options.Call != nil {
		s.options.Call(status)
	}
}

// ReportLostCall reports the end of a call that the previous run had when its node died. The
// component can dial again.
func (s *Seat) ReportLostCall() {
	s.call.mu.Lock()
	defer s.call.mu.Unlock()
	var lost CallStatus
	if !s.Restore(&lost) || lost.State == CallEnded || s.call.dialled {
		return
	}
	lost.State, lost.Reason, lost.Detail = CallEnded, CallFailed, "the node that carried the call was lost"
	s.Save(lost)
	s.logCall(lost)
	if s.options.Call != nil {
		s.options.Call(lost)
	}
}

func (s *Seat) logCall(status CallStatus) {
	switch status.Reason {
	case "":
		s.log.Info("phone call is " + status.State)
	case CallUnreachable, CallMediaTimeout, CallSessionTimeout, CallFailed:
		s.log.Warn("phone call failed", "reason", status.Reason, "detail", status.Detail)
	default:
		s.log.Info("phone call has ended", "reason", status.Reason, "status", status.SIPStatus, "detail", status.Detail)
	}
}

// lastCallStatus is the end of a call whose component has ended for a cause.
func (s *Seat) lastCallStatus(cause error) CallStatus {
	if crash, crashed := errors.AsType[*crashError](cause); crashed {
		return CallStatus{State: CallEnded, Reason: CallFailed, Detail: crash.Error()}
	}
	select {
	case <-s.hungUp:
		return CallStatus{State: CallEnded, Reason: CallLocalHangup}
	default:
		return CallStatus{State: CallEnded, Reason: CallRemoved}
	}
}
