package turn

import (
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"net/netip"
	"time"

	"github.com/pion/stun/v4"
)

// Credentials are what a client authenticates with. They are good until
// RemoveUser: clients keep those of their first contact.
type Credentials struct {
	Username string // <unix seconds>:<name>
	Password string // base64 of HMAC-SHA1 of the user name
}

type user struct {
	name        string
	peer        netip.AddrPort // the only one that its allocations reach
	integrity   stun.MessageIntegrity
	allocations map[*Allocation]struct{} // guarded by Server.mu
}

// AddUser makes credentials. The name should be unique; now is the wall clock.
func (s *Server) AddUser(name string, now time.Time) Credentials {
	username := fmt.Sprintf("%d:%s", now.Unix(), name)
	mac := hmac.New(sha1.New, s.secret[:])
	mac.Write([]byte(username))
	c := Credentials{Username: username, Password: base64.StdEncoding.EncodeToString(mac.Sum(nil))}
	s.Accept(c)
	return c
}

// Accept adds a user whose credentials another server has made.
func (s *Server) Accept(c Credentials) {
	username := c.Username
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.users[username] == nil {
		s.users[username] = &user{
			name: username, peer: s.peer, integrity: stun.NewLongTermIntegrity(username, Realm, c.Password), allocations: map[*Allocation]struct{}{},
		}
	}
}

// HasUser reports whether a user was added, and not removed.
func (s *Server) HasUser(username string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.users[username] != nil
}

// idle is the allocation that was used longest ago. Server.mu is held.
func (u *user) idle() (found *Allocation) {
	for a := range u.allocations {
		if found == nil || a.Used() < found.Used() {
			found = a
		}
	}
	return found
}

// RemoveUser ends all allocations of a user and forgets it.
func (s *Server) RemoveUser(username string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	u := s.users[username]
	if u == nil {
		return
	}
	delete(s.users, username)
	for a := range u.allocations {
		s.drop(a)
	}
}

// nonceSize is the size of a nonce before it is text: seconds and a proof.
const nonceSize = 4 + 12

// nonce is the time it was made and a proof that it was made here for a client's
// address. Who sends it back receives what is sent there, and nothing has to be
// remembered of clients that do not authenticate.
func (s *Server) nonce(client netip.AddrPort, now int64) string {
	at := binary.BigEndian.AppendUint32(make([]byte, 0, nonceSize), seconds(now))
	return base64.RawURLEncoding.EncodeToString(append(at, s.proof(client, at)...))
}

func (s *Server) proof(client netip.AddrPort, at []byte) []byte {
	mac := hmac.New(sha256.New, s.secret[:])
	mac.Write([]byte("nonce"))
	mac.Write(at)
	addr, _ := client.MarshalBinary() // never fails
	mac.Write(addr)
	return mac.Sum(nil)[:nonceSize-len(at)]
}

func (s *Server) fresh(nonce string, client netip.AddrPort, now int64) bool {
	b, err := base64.RawURLEncoding.DecodeString(nonce)
	if err != nil || len(b) != nonceSize || !hmac.Equal(b[4:], s.proof(client, b[:4])) {
		return false
	}
	return seconds(now)-binary.BigEndian.Uint32(b) < seconds(int64(nonceLifetime))
}
