package domain

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// version orders certificates, so that all nodes choose the same one. It is zero for none.
type version struct {
	NotBefore int64  `json:"notBefore"`
	Digest    string `json:"digest"`
}

func versionOf(c *tls.Certificate) version {
	if c == nil {
		return version{}
	}
	return version{NotBefore: c.Leaf.NotBefore.Unix(), Digest: fmt.Sprintf("%x", sha256.Sum256(c.Leaf.Raw))}
}

func (v version) after(other version) bool {
	return cmp.Or(cmp.Compare(v.NotBefore, other.NotBefore), cmp.Compare(v.Digest, other.Digest)) > 0
}

// sharedFailure is a node's last failed order. The nodes that took part in it follow its backoff,
// because the CA's limits apply to them together. A node that started later tries at once.
type sharedFailure struct {
	ID          string        `json:"id"`
	Cause       string        `json:"cause"`
	Fix         string        `json:"fix"`
	InDNS       bool          `json:"inDNS"`
	Backoff     time.Duration `json:"backoff"`
	Validations int           `json:"validations"`
	Counted     int           `json:"counted,omitempty"` // failed validations of that attempt
	Limited     bool          `json:"limited,omitempty"`
	Serving     []nodes.Run   `json:"serving"`
}

func (f *sharedFailure) id() string {
	if f == nil {
		return ""
	}
	return f.ID
}

// privateKeys is the response to requestKeys.
type privateKeys struct {
	Certificate []byte       `json:"certificate"`
	Account     accountFiles `json:"account"`
}

// Share makes the Manager use one certificate with the nodes that have the same name and CA.
// encrypted says whether all links use TLS. Share must precede Run, and returns the handlers for
// the requests of other nodes.
func (m *Manager) Share(cluster nodes.Cluster, encrypted bool) map[string]func(context.Context, []byte) ([]byte, error) {
	m.group.cluster, m.encrypted = cluster, encrypted
	m.group.update(func(own *status) { own.Run, own.Certificate = cluster.Self(), versionOf(m.certificate()) })
	return map[string]func(context.Context, []byte) ([]byte, error){requestStatus: m.group.serve, requestKeys: m.serveKeys}
}

func (m *Manager) serveKeys(ctx context.Context, scope []byte) ([]byte, error) {
	if !m.encrypted {
		return nil, errors.New("private keys are sent over TLS links only")
	}
	if string(scope) != m.group.scope {
		return nil, errors.New("the node has another FJ_DOMAIN or FJ_ACME_DIRECTORY")
	}
	account, _ := m.accounts.load(ctx) // without one, the receiver registers its own
	m.mu.Lock()
	defer m.mu.Unlock()
	return json.Marshal(privateKeys{Certificate: m.file, Account: account})
}

// reload adopts a certificate that another node has written to a shared folder.
func (m *Manager) reload(s *schedule) {
	if pair, file, _ := m.store.load(); m.prefers(pair) { // a damaged file is replaced by the next save
		m.use(pair, file, s)
		m.saved()
		m.announce()
		m.logStored()
	}
}

func (m *Manager) prefers(c *tls.Certificate) bool {
	current := m.certificate()
	return versionOf(c).after(versionOf(current)) && (current == nil || !isDue(c.Leaf) || isDue(current.Leaf))
}

// announce puts the certificate into the status. It follows the attempt to store it, so that
// nodes with the same folder find the file.
func (m *Manager) announce() {
	v := versionOf(m.certificate())
	m.group.update(func(own *status) { own.Certificate, own.Failure = v, nil })
}

// follow adopts the newest certificate and failure of the group. It returns an error if a newer
// certificate could not be copied.
func (m *Manager) follow(ctx context.Context, s *schedule) (failed error) {
	var notice *overview.Problem
	for _, other := range m.group.members() {
		newer := func() bool { return other.Certificate.after(versionOf(m.certificate())) }
		if newer() {
			m.reload(s)
		}
		if newer() && m.encrypted {
			failed = m.copyFrom(ctx, other.Run.Node, s)
		} else if newer() {
			notice = plainLinksNotice(m.cfg)
		}
		if f := other.Failure; f != nil && m.followed[other.Run.Node] != f.ID {
			m.followed[other.Run.Node] = f.ID
			if other.Certificate == versionOf(m.certificate()) && slices.Contains(f.Serving, m.group.cluster.Self()) {
				s.validations, s.serving = f.Validations, len(f.Serving)
				s.failed.add(f.Counted)
				if now := time.Now(); s.renewAt.After(now) { // the CA has advised that node first
					s.renewAt = now
				}
				m.fail(&fault{cause: fmt.Sprintf("On %s: %s", other.Run.Node, f.Cause), fix: f.Fix, inDNS: f.InDNS, limited: f.Limited, exactly: f.Backoff}, s)
			}
		}
	}
	m.notices.set(noticePlainLinks, notice)
	return failed
}

func (m *Manager) copyFrom(ctx context.Context, node string, s *schedule) error {
	var keys privateKeys
	body, err := m.group.cluster.Ask(ctx, node, requestKeys, []byte(m.group.scope))
	if err == nil {
		err = json.Unmarshal(body, &keys)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", node, err)
	}
	pair, err := parse(keys.Certificate, m.cfg.Domain)
	if err != nil {
		return fmt.Errorf("%s: %w", node, err)
	}
	if !m.prefers(pair) {
		return nil
	}
	m.accounts.adopt(ctx, keys.Account)
	m.use(pair, keys.Certificate, s)
	if f := m.save(); f != nil {
		m.fail(f, s)
	}
	m.announce()
	m.log.Info(fmt.Sprintf("Received the certificate for %s from %s, valid until %s", m.cfg.Domain, node, date(pair.Leaf.NotAfter)))
	return nil
}

// lacksServers reports whether the name has more records of one family than the group has
// serving nodes. It counts them, because a node behind NAT does not know its record.
func (m *Manager) lacksServers(v view) bool {
	ipv4 := 0
	for _, record := range v.records {
		if record.Is4() {
			ipv4++
		}
	}
	return m.group.cluster != nil && len(m.withGroup(v).foreign()) > 0 && max(ipv4, len(v.records)-ipv4) > 1+len(m.group.serving())
}

// withGroup treats the addresses of the group's nodes as this machine's.
func (m *Manager) withGroup(v view) view {
	for _, other := range m.group.members() {
		v.own = slices.Concat(v.own, other.Addresses)
	}
	return v
}
