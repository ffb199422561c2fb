package sip

import (
	"strings"

	"github.com/emiago/sipgo/sip"

	"github.com/fjord-media/fjord/internal/base/printable"
)

// Headers are those of the far end's INVITE or answer, by their names in lower case. The values are
// printable text, and those of a repeated header are joined by commas. Credentials are left out.
type Headers map[string]string

func readHeaders(list []sip.Header) Headers {
	headers := Headers{}
	for _, h := range list {
		name := strings.ToLower(h.Name())
		if !headerName.MatchString(name) || IsCredential(name) {
			continue
		}
		value := printable.Text(h.Value())
		if earlier, repeated := headers[name]; repeated {
			value = earlier + ", " + value
		}
		headers[name] = value
	}
	return headers
}

// IsCredential reports whether Headers leave out the header with a name.
func IsCredential(name string) bool { return strings.HasSuffix(strings.ToLower(name), "authorization") }

// Headers returns those of the INVITE.
func (i *Invite) Headers() Headers { return readHeaders(i.request.Headers()) }

// CallID is the SIP Call-ID, by which a provider finds the call. It is cut to a length for logs.
func (i *Invite) CallID() string {
	id := i.request.CallID().Value()
	return id[:min(len(id), 256)]
}

// CallID is the SIP Call-ID of an outgoing call.
func (p *Phone) CallID() string { return p.call.id }

// Answered returns the headers of an outgoing call's answer, once States has reported it.
func (p *Phone) Answered() Headers { return p.call.answered }
