package packetbus

import "time"

const (
	// receiverBacklog is what the senders of bulk data may together have waiting for one client. It
	// covers an RTT of a link, and is small enough to move with the client.
	receiverBacklog = 512 << 10
	// minShare is what each sender may have waiting, however many there are. One with less is not tracked.
	minShare = 64 << 10
	// backendShare is larger, because the backend cannot wait.
	backendShare = 16 << 20
	// stallSlack is added while a client takes nothing, so that it does not stop the other receivers of a sender.
	stallSlack = 4 << 20

	// minRate is the bytes per second that a client with a large backlog must take on average.
	minRate = 4 << 10
	// maxLag is how far it may fall behind that rate. That covers a resume of 20 s, and its ICE restart.
	maxLag = 30 * time.Second
	// stallLag is the lag at which it gets stallSlack.
	stallLag = 3 * time.Second
	// moveHold is how long senders wait for a client that has moved, until its new node slows them.
	moveHold = 3 * time.Second
)

// intake is how a port's client keeps up with its reliable packets.
type intake struct {
	accounts map[string]*account // by sender
	total    int
	taken    int64
	slack    int
	paidTo   time.Time // the client has kept minRate up to this time
	movedAt  time.Time // zero: the port is open
}

// account is what one sender has waiting.
type account struct {
	bytes  int
	shared bool // the sender has other receivers too
}

// Report says how many bytes of each sender's reliable packets wait for the client after Read, and how
// many bytes it has taken so far. It must be repeated several times a second while any wait.
func (p *Port) Report(waiting map[string]int, taken int64, now time.Time) {
	in := &p.intake
	progress, before := int(taken-in.taken), in.accounts
	if in.paidTo = in.paidTo.Add(time.Duration(progress) * time.Second / minRate); in.total < receiverBacklog/2 || in.paidTo.After(now) {
		in.paidTo = now
	}
	in.accounts, in.total, in.taken = nil, 0, taken
	for from, bytes := range waiting {
		if in.total += bytes; bytes < minShare {
			continue
		}
		if in.accounts == nil {
			in.accounts = map[string]*account{}
		}
		in.accounts[from] = &account{bytes: bytes, shared: before[from] != nil && before[from].shared}
	}
	// The slack shrinks at half the client's rate, so that the senders continue with the other half.
	in.slack = max(0, min(in.slack-progress/2, in.total-receiverBacklog/2))
	switch lag := now.Sub(in.paidTo); {
	case lag >= maxLag:
		p.lose(Stalled)
	case lag >= stallLag:
		in.slack = stallSlack
	}
	if p.lost != "" {
		in.accounts = nil
	}
	if r := p.room; len(in.accounts) > 0 {
		r.slow[p] = struct{}{}
		r.announce(now)
	} else if len(before) > 0 {
		delete(r.slow, p)
		r.announce(now)
	}
}

// note takes each packet that the room admits, so that an account is current between reports.
func (in *intake) note(p *entry, addressed bool) {
	a := in.accounts[p.From]
	if a == nil || !p.Reliable || p.Control {
		return
	}
	if a.shared = a.shared || !addressed || len(p.To) != 1; addressed {
		a.bytes += p.Cost()
	}
}

// credit is how many more bytes a sender may send. It is not limited without an account.
func (in *intake) credit(from string) (bytes int, limited bool) {
	a, pool := in.accounts[from], receiverBacklog
	switch {
	case a == nil:
		return 0, false
	case from == "":
		return backendShare - a.bytes, true
	case !in.movedAt.IsZero():
		return 0, true
	case a.shared:
		pool += in.slack
	}
	return max(minShare, pool/len(in.accounts)) - a.bytes, true
}

// Depart is Close for a session that moves.
func (p *Port) Depart(now time.Time) {
	if p.Close(); len(p.intake.accounts) > 0 {
		p.intake.movedAt, p.room.slow[p] = now, struct{}{}
		p.room.announce(now)
	}
}
