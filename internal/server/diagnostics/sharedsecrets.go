package diagnostics

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/base/clusterkey"
	"github.com/fjord-media/fjord/internal/base/ipscope"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// OldTokenUse notes who still uses an API token that is being replaced.
type OldTokenUse struct {
	mu     sync.Mutex
	at     time.Time
	client string
}

// Note records a request that used the old token.
func (u *OldTokenUse) Note(client string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.at, u.client = time.Now(), ipscope.HostOf(client)
}

// oldTokenMatters is how long the use of an old token is told.
const oldTokenMatters = time.Hour

func (u *OldTokenUse) recent() (at *time.Time, client string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if time.Since(u.at) > oldTokenMatters {
		return nil, ""
	}
	return timeOf(u.at), u.client
}

// sharedSecrets are those that all nodes should have alike.
func (s *Reporter) sharedSecrets() []overview.Secret {
	api := secretPair("FJ_SERVER_API_TOKEN", s.in.Config.ServerAPIToken, s.in.Config.OldAPIToken)
	api.Used, api.By = s.in.OldToken.recent()
	api.Signs = s.in.CookieSigns()
	list := []overview.Secret{api}
	if s.in.Config.IsSet("FJ_SECRET_KEY_BASE") {
		key := secretPair("FJ_SECRET_KEY_BASE", s.in.Config.SecretKeyBase, s.in.Config.OldSecretKeyBase)
		key.Needed = time.Since(s.in.Started) < token.MaxAge // other nodes may have signed with it until then
		list = append(list, key)
	}
	if s.in.Config.JoinKey != "" {
		key := secretPair("FJ_JOIN_KEY", s.in.Config.JoinKey, s.in.Config.OldJoinKey)
		key.Needed = time.Since(s.in.Started) < token.MaxAge // only the backend knows when its tokens expire
		list = append(list, key)
	}
	if marks := liveKitMarks(s.in.Config); marks != "" {
		list = append(list, overview.Secret{Name: "FJ_LIVEKIT_KEYS", Now: marks})
	}
	if s.in.Config.WebhookSecret != "" {
		list = append(list, secretPair("FJ_WEBHOOK_SECRET", s.in.Config.WebhookSecret, s.in.Config.OldWebhookSecret))
	}
	if s.in.Config.Dist.Enabled {
		cookie := secretPair("FJ_DIST_COOKIE", s.in.Config.Dist.Cookie, s.in.Config.Dist.OldCookie)
		cookie.Signs = api.Signs && !s.in.Config.Dist.OldCookie.IsDefaultCookie() // no key comes from that
		list = append(list, cookie)
	}
	return foldDerived(list, s.in.Config.Dist)
}

func settingMarks(c config.Config) map[string]string {
	marks := map[string]string{}
	for name, value := range c.ClusterWide() {
		marks[name] = markOf(name, value)
	}
	return marks
}

// foldDerived reports the rotation of a cluster secret under the name that the operator has set.
func foldDerived(list []overview.Secret, d config.Dist) []overview.Secret {
	if d.Secret == "" {
		return list
	}
	secret := secretPair("FJ_CLUSTER_SECRET", d.Secret, d.OldSecret)
	list = slices.DeleteFunc(list, func(s overview.Secret) bool {
		derive := clusterkey.SigningKey
		if s.Name == "FJ_DIST_COOKIE" {
			derive = clusterkey.Cookie
		}
		folded := d.OldSecret != "" && s.Old == markOf(s.Name, config.Secret(derive(string(d.OldSecret))))
		secret.Needed = secret.Needed || folded && s.Needed
		return folded
	})
	return append(list, secret)
}

// TokenKeyMarks has, for each key of clients' tokens, the mark of the one in use and then of the other
// accepted ones. derived are the signing keys that the node accepts beside those of its settings.
func TokenKeyMarks(c config.Config, derived []string) map[string][]string {
	marks := map[string][]string{}
	for _, s := range []overview.Secret{secretPair("FJ_SECRET_KEY_BASE", c.SecretKeyBase, c.OldSecretKeyBase), secretPair("FJ_JOIN_KEY", c.JoinKey, c.OldJoinKey)} {
		if s.Now != "" {
			marks[s.Name] = []string{s.Now, s.Old}
		}
	}
	const signing = "FJ_SECRET_KEY_BASE"
	for _, key := range derived {
		if mark := markOf(signing, config.Secret(key)); !slices.Contains(marks[signing], mark) {
			marks[signing] = append(marks[signing], mark)
		}
	}
	return marks
}

// liveKitMarks does not depend on the order of the keys. It is not among TokenKeyMarks, because a
// client's websocket does not follow its media to another node.
func liveKitMarks(c config.Config) string {
	var marks []string
	for _, key := range c.LiveKit.Keys {
		marks = append(marks, markOf("FJ_LIVEKIT_KEYS "+key.Name, key.Secret))
	}
	slices.Sort(marks)
	return strings.Join(marks, " ")
}

func secretPair(name string, now, old config.Secret) overview.Secret {
	return overview.Secret{Name: name, Now: markOf(name, now), Old: markOf(name, old)}
}

// markOf tells a secret from others; "" for none. Only linked nodes get it: they know the
// cookie, and could ask for more.
func markOf(name string, secret config.Secret) string {
	if secret == "" {
		return ""
	}
	h := hmac.New(sha256.New, []byte(secret))
	h.Write([]byte(name))
	return hex.EncodeToString(h.Sum(nil)[:8])
}
