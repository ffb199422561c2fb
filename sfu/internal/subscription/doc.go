// Package subscription decides which track each receiving m-line of a client carries.
//
// A Policy owns the client's slots, one for each such m-line, and the SSRCs that they have used. There
// are three policies. The default gives each track an m-line of its own. A pool maps the loudest
// speakers and the shown videos onto a fixed set of m-lines. The fixed policy is for a client that
// negotiates once, such as a WHEP player.
//
// The package has no goroutine, timer or lock. The owner calls a Policy on the peer's mailbox, and
// supplies time and streams through Config, so tests run on simulated time.
package subscription
