package config

import (
	"fmt"
	"log/slog"
)

// oldSuffix ends the names of variables that hold a secret which is being replaced.
const oldSuffix = "_OLD"

// old is the variable for the former value of a secret: the nodes of a cluster are
// restarted one after the other, and clients are told later still.
func old(name, doc string, read func(*reader, value), field func(c *Config) *Secret) Variable {
	return Variable{
		Name: name + oldSuffix, Ancestor: noAncestor, Type: "string", Default: "unset", Secret: true, HasFile: true,
		Doc: "The value that `" + name + "` had before, while you [change it](../operate/secrets.md). " + doc, read: read,
		show: func(c Config) string { return string(*field(&c)) },
	}
}

// finishOldSecrets checks the former values of secrets against the ones in use.
func finishOldSecrets(r *reader) {
	for _, s := range []struct {
		name     string
		now, old *Secret
		matters  bool
	}{
		{"FJ_SERVER_API_TOKEN", &r.c.ServerAPIToken, &r.c.OldAPIToken, true},
		{"FJ_SECRET_KEY_BASE", &r.c.SecretKeyBase, &r.c.OldSecretKeyBase, true},
		{"FJ_DIST_COOKIE", &r.c.Dist.Cookie, &r.c.Dist.OldCookie, r.distMatters},
		{clusterSecretName, &r.c.Dist.Secret, &r.c.Dist.OldSecret, true},
		{"FJ_JOIN_KEY", &r.c.JoinKey, &r.c.OldJoinKey, true},
		{"FJ_WEBHOOK_SECRET", &r.c.WebhookSecret, &r.c.OldWebhookSecret, true},
	} {
		name := r.nameOf(s.name + oldSuffix)
		switch {
		case *s.old == "":
		case !r.set(s.name) && s.matters:
			fix := "set %s to the new value, or unset %s"
			if s.name == clusterSecretName || s.name == "FJ_SECRET_KEY_BASE" {
				fix += " if you no longer need the invitations and stream keys from before the rotation"
			}
			r.problem(name, fmt.Sprintf("%s is set, but %s is not.", name, s.name), fix, s.name, name)
		case *s.old == *s.now:
			r.note(slog.LevelWarn, name, fmt.Sprintf("%s is the same as %s, and does nothing", name, r.nameOf(s.name)))
			*s.old = ""
		}
	}
}
