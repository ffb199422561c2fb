package transport

import (
	"errors"
	"io"
	"net"
	"os"
	"time"

	"github.com/pion/stun/v4"
)

// askAgain is when a request over UDP, which loses packets, is repeated.
const askAgain = 500 * time.Millisecond

// ErrNoSTUN says that something else than a media port has answered.
var ErrNoSTUN = errors.New("it doesn't speak STUN")

// Ask waits until the media port at the other end of a connection, UDP, TCP or TLS,
// answers a request that it answers for everybody. At end it gives up with
// os.ErrDeadlineExceeded.
func Ask(conn net.Conn, end time.Time) error {
	_, err := exchange(conn, stun.NewTransactionID(), askAgain, end)
	return err
}

// exchange sends a binding request, over UDP once in each interval, and returns the response.
func exchange(conn net.Conn, id [stun.TransactionIDSize]byte, interval time.Duration, end time.Time) (*stun.Message, error) {
	request, err := stun.Build(stun.NewTransactionIDSetter(id), stun.BindingRequest, stun.Fingerprint)
	if err != nil {
		return nil, err
	}
	for {
		wait := end
		if next := time.Now().Add(interval); conn.RemoteAddr().Network() == "udp" && next.Before(end) {
			wait = next
		}
		if err := conn.SetDeadline(wait); err != nil {
			return nil, err
		}
		if _, err := conn.Write(request.Raw); err != nil {
			return nil, err
		}
		if answer, err := readAnswer(conn, id); !errors.Is(err, os.ErrDeadlineExceeded) || wait.Equal(end) {
			return answer, err
		}
	}
}

func readAnswer(conn io.Reader, id [stun.TransactionIDSize]byte) (*stun.Message, error) {
	buffer := make([]byte, 1500)
	for {
		n, err := conn.Read(buffer)
		if err != nil {
			return nil, err
		}
		answer := &stun.Message{Raw: buffer[:n]}
		if answer.Decode() != nil {
			return nil, ErrNoSTUN
		}
		if answer.TransactionID == id {
			return answer, nil
		}
	}
}
