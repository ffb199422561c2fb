package telephony

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/component/sip"
)

// The values of HeaderMapping.IncludeHeaders.
const (
	XHeaders   = "x"
	AllHeaders = "all"
)

// The limits of one header's value, and of all attributes from headers, in bytes.
const (
	maxHeaderValue      = 1 << 10
	maxHeaderAttributes = 8 << 10
)

var (
	// namesCaller matches the headers that have the caller's name or number.
	namesCaller = regexp.MustCompile(`^(from|to|contact|p-(asserted|preferred)-identity|remote-party-id|diversion|history-info|referred-by|identity)$`)
	notDigit    = regexp.MustCompile(`\D`)
)

// HeaderMapping says which headers of the phone's INVITE or answer become attributes of its participant.
type HeaderMapping struct {
	HeadersToAttributes map[string]string `json:"headersToAttributes,omitempty"`
	// IncludeHeaders adds the attributes sip.h.{name}.
	IncludeHeaders string `json:"includeHeaders,omitempty"`
}

func (m HeaderMapping) check() error {
	if !slices.Contains([]string{"", XHeaders, AllHeaders}, m.IncludeHeaders) {
		return invalid("includeHeaders must be x or all")
	}
	return nil
}

// ignored names the entries of HeadersToAttributes that have no effect.
func (m HeaderMapping) ignored() (fields []string) {
	for _, header := range slices.Sorted(maps.Keys(m.HeadersToAttributes)) {
		if attribute := m.HeadersToAttributes[header]; sip.IsCredential(header) || attribute == "" || isOwnAttribute(attribute) {
			fields = append(fields, "headersToAttributes."+header)
		}
	}
	return fields
}

// attributes leaves out what could reveal hidden, which is a phone number or empty. tooLarge says that a
// header is left out for its size. The named headers come first, so that others cannot take their space.
func (m HeaderMapping) attributes(headers sip.Headers, hidden string) (attributes map[string]string, tooLarge bool) {
	digits := notDigit.ReplaceAllString(hidden, "")
	digits = digits[max(0, len(digits)-7):] // which all spellings of the number share
	attributes, size := map[string]string{}, 0
	add := func(header, attribute string) {
		value := headers[header]
		reveals := hidden != "" && (namesCaller.MatchString(header) || strings.Contains(value, hidden)) ||
			digits != "" && strings.Contains(notDigit.ReplaceAllString(value, ""), digits)
		switch {
		case value == "" || attribute == "" || reveals || isOwnAttribute(attribute):
		case len(value) > maxHeaderValue || size+len(attribute)+len(value) > maxHeaderAttributes:
			tooLarge = true
		default:
			attributes[attribute] = value
			size += len(attribute) + len(value)
		}
	}
	add("call-id", "sip.callIDFull")
	add("x-twilio-callsid", "sip.twilio.callSid")
	add("x-twilio-accountsid", "sip.twilio.accountSid")
	for _, header := range slices.Sorted(maps.Keys(m.HeadersToAttributes)) {
		add(strings.ToLower(header), m.HeadersToAttributes[header])
	}
	for _, header := range slices.Sorted(maps.Keys(headers)) {
		if m.IncludeHeaders == AllHeaders || m.IncludeHeaders == XHeaders && strings.HasPrefix(header, "x-") {
			add(header, "sip.h."+header)
		}
	}
	return attributes, tooLarge
}

// isOwnAttribute reports whether an attribute describes the call, so that no header may replace it.
func isOwnAttribute(name string) bool {
	return slices.Contains([]string{"sip.callID", "sip.trunkID", "sip.ruleID", "sip.phoneNumber", "sip.trunkPhoneNumber", statusAttribute}, name)
}
