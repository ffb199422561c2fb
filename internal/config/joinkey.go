package config

import "fmt"

// leastJoinKey is the length in bytes that RFC 7518 §3.2 requires for HS256.
const leastJoinKey = 32

// readJoinKey refuses a short key, because any participant could find it from a token by trying.
func readJoinKey(field func(c *Config) *Secret) func(*reader, value) {
	return func(r *reader, v value) {
		if secret(field)(r, v); len(*field(&r.c)) < leastJoinKey {
			r.problem(v.name, fmt.Sprintf("Expected at least %d characters.", leastJoinKey), "set %s to what this prints: openssl rand -hex 32", v.name)
		}
	}
}

func joinKeyVariables() []Variable {
	return []Variable{
		{
			Name: "FJ_JOIN_KEY", Ancestor: noAncestor, Type: "string", Default: "unset: no join tokens", Secret: true, HasFile: true, clusterWide: true,
			Doc:  "Key with which your backend signs [join tokens](../guides/join-tokens.md#claims): at least 32 characters, used as they are.",
			read: readJoinKey(func(c *Config) *Secret { return &c.JoinKey }),
			show: func(c Config) string { return string(c.JoinKey) },
		},
		old("FJ_JOIN_KEY", "Tokens signed with it stay valid.",
			readJoinKey(func(c *Config) *Secret { return &c.OldJoinKey }), func(c *Config) *Secret { return &c.OldJoinKey }),
		{
			Name: "FJ_JOIN_AUDIENCE", Ancestor: noAncestor, Type: "string", Default: "unset", clusterWide: true,
			Doc:  "Refuse join tokens whose claim `aud` does not name this value. Set it if the same key signs tokens for other services.",
			read: func(r *reader, v value) { r.c.JoinAudience = v.text },
			show: func(c Config) string { return c.JoinAudience },
		},
	}
}
