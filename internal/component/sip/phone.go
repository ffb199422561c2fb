package sip

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/emiago/sipgo/sip"

	"github.com/fjord-media/fjord/internal/base/lazyregexp"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
)

const (
	maxHeaderBytes = 4 << 10
	// maxKeys is how many pressed keys may wait for their reader.
	maxKeys = 64
)

var (
	userName   = lazyregexp.New(`^\+?[\w.*-]{1,64}$|^[\d*][\d*#+]{1,63}$`)
	headerName = regexp.MustCompile(`^[A-Za-z][\w.-]+$`) // a single letter is the short form of a reserved one
	reserved   = regexp.MustCompile(`(?i)^(via|from|to|call-id|cseq|contact|max-forwards|(record-)?route|content-.*|(proxy-)?authorization|refer-to|session-expires|min-se)$`)
)

// Phone is a call that exists apart from a room: before its caller has chosen one, or as a
// participant. Its owner must call Close.
type Phone struct {
	// States has ringing, answered and ended, each at most once.
	States <-chan component.CallStatus
	// Keys has the digits that the far end presses.
	Keys <-chan byte

	agent      *Agent
	call       *call
	line       *line
	life       context.Context
	hangUp     context.CancelFunc
	stopPrompt func() // nil: there is no prompt; guarded by promptMu
	promptMu   sync.Mutex
}

func (a *Agent) newPhone() (p *Phone, report func(component.CallStatus), err error) {
	l, err := a.openLine()
	if err != nil {
		return nil, nil, err
	}
	states := make(chan component.CallStatus, 3)
	l.keys.pressed = make(chan byte, maxKeys)
	p = &Phone{States: states, Keys: l.keys.pressed, agent: a, line: l}
	p.life, p.hangUp = context.WithCancel(context.Background())
	return p, func(s component.CallStatus) { states <- s }, nil
}

// listen reads the line from the first SDP on, so that keys arrive without a room.
func (p *Phone) listen() {
	p.start("line", func(ctx context.Context) error {
		defer run.OnDone(ctx, run.EndNode, p.Close)()
		select {
		case <-p.line.negotiated:
			p.line.listen(p.life, p.start)
		case <-p.life.Done():
		}
		<-p.life.Done()
		return nil
	})
}

// Outgoing describes a call through a trunk, or only the trunk's account.
type Outgoing struct {
	Address, Transport string
	Username, Password string
	AuthUsername       string // replaces Username in responses to challenges
	Fingerprint        string // SHA-256 of the only certificate to accept, in hexadecimal with or without colons
	From, To           string // see User
	Headers            map[string]string
	// AsUser puts the username into the From header, as registrars require. From is then asserted beside it.
	AsUser     bool
	Encryption Encryption
}

func (o Outgoing) account() (account, error) {
	sum, err := hex.DecodeString(strings.ReplaceAll(o.Fingerprint, ":", ""))
	if o.Fingerprint != "" && (err != nil || len(sum) != sha256.Size) {
		return account{}, errors.New("certificateFingerprint must be a SHA-256 fingerprint of 64 hexadecimal digits")
	}
	a, err := read(options{Registrar: registrarOption{o.Address, o.Username, o.Password}, Transport: o.Transport, Fingerprint: hex.EncodeToString(sum), Register: new(false)})
	a.authUsername = strings.TrimSpace(o.AuthUsername)
	if len(a.authUsername) > maxCredential || strings.ContainsFunc(a.authUsername, unicode.IsControl) {
		return a, fmt.Errorf("authUsername may have %d bytes, and no control characters", maxCredential)
	}
	return a, err
}

// Check refuses a trunk or headers that cannot work.
func (o Outgoing) Check() error {
	if !slices.Contains([]string{"", overUDP, overTCP, overTLS}, o.Transport) {
		return fmt.Errorf("the transport must be udp, tcp or tls, got %.20q", o.Transport)
	}
	a, err := o.account()
	if err != nil {
		return err
	}
	if o.Encryption == RequireEncryption && a.transport != overTLS {
		return errors.New("required encryption needs the transport tls")
	}
	_, err = headersOf(o.Headers)
	return err
}

// User reads a phone number with any punctuation, also as a tel: URI or after a carrier's prefix such as 1234#,
// or a SIP user name. component.ErrPhoneNumber.
func User(text string) (string, error) {
	if number, isURI := strings.CutPrefix(strings.TrimSpace(text), "tel:"); isURI {
		return component.PhoneNumber(number)
	}
	number, err := component.PhoneNumber(text)
	if err != nil && userName().MatchString(text) {
		return text, nil
	}
	return number, err
}

func headersOf(given map[string]string) (headers []sip.Header, err error) {
	size := 0
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if !headerName.MatchString(name) || reserved.MatchString(name) || strings.ContainsFunc(given[name], unicode.IsControl) {
			return nil, fmt.Errorf("the header %.64q is invalid or reserved", name)
		}
		if size += len(name) + len(given[name]); size > maxHeaderBytes {
			return nil, fmt.Errorf("headers may have %d bytes", maxHeaderBytes)
		}
		headers = append(headers, sip.NewHeader(name, given[name]))
	}
	return headers, nil
}

// Dial calls a phone, after Check. It returns at once. component.ErrCallLimit.
func (a *Agent) Dial(o Outgoing) (*Phone, error) {
	account, _ := o.account()
	provider, err := a.acquire(account)
	if err != nil {
		return nil, err
	}
	defer provider.release()
	p, report, err := a.newPhone()
	if err != nil {
		return nil, err
	}
	p.call = provider.newCall(p.life, o.To, o.From, p.line, report)
	p.call.sdp.encryption = o.Encryption
	p.call.sdp.offerSRTP(o.Encryption != Plain)
	if !o.AsUser {
		p.call.from, p.call.identity = account.identity(o.From)+";tag="+p.call.tag, nil
	}
	headers, _ := headersOf(o.Headers)
	p.call.identity = append(slices.DeleteFunc(p.call.identity, func(own sip.Header) bool {
		return slices.ContainsFunc(headers, func(h sip.Header) bool { return strings.EqualFold(h.Name(), own.Name()) })
	}), headers...)
	if err := p.call.begin(o.To); err != nil {
		p.Close()
		return nil, err
	}
	p.listen()
	return p, nil
}

// Track is a phone's track in one room. It has audio only during Talk.
type Track struct {
	seat *component.Seat
	emit func(pcm []int16, timestamp uint32)
}

// Publish adds a Track to a room. It may precede the answer, so that the room has subscribed by then.
func Publish(s *component.Seat) (Track, error) {
	emit, err := publish(s, "microphone")
	return Track{s, emit}, err
}

// Talk connects the call to the room of a track until ctx is done. After it has returned, it may be
// called for another room. The phone then gets the same RTP stream.
func (p *Phone) Talk(ctx context.Context, t Track) error {
	p.Play(nil)
	p.line.emit.Store(&t.emit)
	defer p.line.emit.Store(nil)
	return p.line.mix(ctx, t.seat)
}

// CheckDigits returns component.ErrDTMF unless Press takes them.
func CheckDigits(digits string) error {
	if digits == "" || len(digits) > component.MaxDTMF || strings.Trim(digits, "0123456789*#ABCDabcd,wW") != "" {
		return component.ErrDTMF
	}
	return nil
}

// Press is component.Seat.SendDTMF, where w is a pause of half a second.
func (p *Phone) Press(digits string) error {
	if err := CheckDigits(digits); err != nil {
		return err
	}
	return p.line.sendDTMF(strings.ToUpper(digits))
}

// Pressing reports whether digits wait to be sent.
func (p *Phone) Pressing() bool {
	p.line.mu.Lock()
	defer p.line.mu.Unlock()
	return p.line.sender.keypad.digits != ""
}

// Close hangs up, and frees the ports. It may be called again.
func (p *Phone) Close() {
	if p.life.Err() == nil {
		p.line.sendReport(true)
	}
	p.hangUp()
	_ = p.line.Close() // again, perhaps
}

// post runs f on the call's goroutine, unless that has ended.
func (p *Phone) post(f func()) { p.call.post(&timer{}, f)() }

// start runs a task whose panic ends only this phone.
func (p *Phone) start(name string, task func(context.Context) error) bool {
	return p.agent.tasks.GoOwned(name, func(error) { p.Close() }, task)
}
