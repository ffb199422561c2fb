package sip

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/emiago/sipgo/sip"

	"github.com/fjord-media/fjord/internal/base/lazyregexp"
	"github.com/fjord-media/fjord/internal/component"
)

var (
	referTarget = lazyregexp.New(`^(tel|sips?):[\w.!~*'()&=+$,;?/:@%#\[\]-]{1,256}$`)
	statusFrag  = lazyregexp.New(`^\s*SIP/2\.0 +([2-6]\d\d) *([^\r\n]{0,100})`)
)

// TransferResult is the outcome of a transfer. SIPStatus is 0 if no response has caused its failure.
type TransferResult struct {
	Err       error
	SIPStatus int
}

// transfer is a REFER that waits for its result (RFC 3515).
type transfer struct {
	done     func(TransferResult)
	timeout  *timer
	accepted bool
	headers  []sip.Header
	number   string // to try as a sip: URI if its tel: URI is refused
}

// Transfer asks the far end to call a tel: or sip: URI instead. After a success the call ends, and
// after a failure it continues. Unless the request is invalid, done is called once, and must not block.
func (p *Phone) Transfer(to string, headers map[string]string, limit time.Duration, done func(TransferResult)) error {
	number, _ := component.PhoneNumber(strings.TrimSpace(to))
	to, err := targetOf(to)
	if err != nil {
		return err
	}
	list, err := headersOf(headers)
	if err != nil {
		return err
	}
	p.post(func() { p.call.refer(&transfer{done: done, headers: list, number: number}, "<"+to+">", limit) })
	return nil
}

// targetOf reads a URI, or a phone number with any punctuation.
func targetOf(text string) (string, error) {
	text = strings.Trim(text, "<> \t\r\n")
	if number, err := component.PhoneNumber(strings.TrimPrefix(text, "tel:")); err == nil {
		return "tel:" + number, nil
	}
	if !referTarget().MatchString(text) {
		return "", fmt.Errorf("the target must be a phone number, or a tel: or sip: URI, got %.64q", text)
	}
	return text, nil
}

func (c *call) refer(t *transfer, to string, limit time.Duration) {
	if c.ended || c.dialog == nil || c.transfer != nil {
		t.done(TransferResult{Err: errors.New("the call is not connected, or is being transferred")})
		return
	}
	c.transfer = t
	t.timeout = c.after(limit, func() {
		c.overdue = true
		c.endTransfer(TransferResult{fmt.Errorf("no result within %s", limit), sip.StatusRequestTimeout})
	})
	c.sendRefer(t, to)
}

func (c *call) sendRefer(t *transfer, to string) {
	_ = c.connect(c.dialog) // else the transaction fails
	r := c.requestIn(c.dialog, sip.REFER)
	r.headers = append(slices.Clip(t.headers), sip.NewHeader("Refer-To", to), sip.NewHeader("Contact", c.contact(c.dialog.link)))
	c.start(c.dialog.link, r, func(response *sip.Response, err error) {
		switch {
		case c.transfer != t:
		case err != nil:
			c.endTransfer(TransferResult{Err: err})
		case response.IsSuccess():
			t.accepted = true
		case t.number != "" && refusesTarget(response.StatusCode):
			number := t.number
			t.number = ""
			c.sendRefer(t, c.farDomain().identity(number))
		case !response.IsProvisional():
			c.endTransfer(TransferResult{refusal{response}, response.StatusCode})
		}
	})
}

// refusesTarget reports whether another form of a REFER's target could succeed. PBXs differ in the status.
func refusesTarget(status int) bool {
	return slices.Contains([]int{400, 403, 404, 416, 484, 488, 500, 501, 603}, status)
}

// farDomain has the host at which the far end routes numbers.
func (c *call) farDomain() account {
	domain := c.account
	if in := c.incoming; in != nil && !in.registered {
		if from := in.invite.From().Address; hostName().MatchString(from.Host) && !strings.EqualFold(from.Host, "anonymous.invalid") {
			domain.host, domain.port = from.Host, from.Port
		}
	}
	return domain
}

// onNotify takes the status of the new call. The BYE follows the response to the NOTIFY.
func (c *call) onNotify(m *sip.Request) {
	found, event := statusFrag().FindSubmatch(m.Body()), values(m, "Event", "o")
	if c.transfer == nil && !c.overdue || found == nil || len(event) == 0 || !strings.HasPrefix(event[0], "refer") {
		return
	}
	c.overdue = false
	if status, _ := strconv.Atoi(string(found[1])); status >= 300 {
		c.endTransfer(TransferResult{fmt.Errorf("%d %s", status, found[2]), status})
		return
	}
	c.endTransfer(TransferResult{})
	c.after(0, func() { c.end(component.CallTransferred, nil) })
}

func (c *call) endTransfer(result TransferResult) {
	if t := c.transfer; t != nil {
		c.transfer = nil
		t.timeout.stop()
		t.done(result)
	}
}

// settleTransfer is for a call that ends. Some providers hang up on a transferred call without a NOTIFY.
func (c *call) settleTransfer(reason string) string {
	if c.transfer != nil && c.transfer.accepted && reason == component.CallRemoteHangup {
		c.endTransfer(TransferResult{})
		return component.CallTransferred
	}
	c.endTransfer(TransferResult{Err: errors.New("the call has ended")})
	return reason
}
