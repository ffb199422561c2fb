package cli

import (
	"encoding/json"
	"fmt"
	"time"

	urfave "github.com/urfave/cli/v3"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/base/jsonvalue"
)

// tokenFlags are those of fjord token. The texts are JSON.
type tokenFlags struct {
	hidden                  bool
	attributes, permissions string
	create                  bool
	valid                   time.Duration
}

func tokenCommand() command {
	f := tokenFlags{valid: time.Hour}
	return command{
		name: "token", args: "[flags] ROOM IDENTITY", summary: "print a join token that is signed with FJ_JOIN_KEY",
		flags: []urfave.Flag{
			&urfave.StringFlag{Name: "attributes", Usage: "the peer's attributes, as a `JSON` object", Destination: &f.attributes},
			&urfave.StringFlag{Name: "permissions", Usage: "the peer's permissions, as a `JSON` object", Destination: &f.permissions},
			&urfave.BoolFlag{Name: "create", Usage: "the first join creates the room", Destination: &f.create},
			&urfave.BoolFlag{Name: "hidden", Usage: "the peer is a hidden viewer", Destination: &f.hidden},
			valueFlag("valid", "time", "how long the token is valid, such as 15m or 7d (default 1h)", func(value string) (err error) {
				f.valid, err = validity(value)
				return err
			}),
		},
		uses: someVariables("FJ_JOIN_KEY", "FJ_JOIN_KEY_FILE", "FJ_JOIN_AUDIENCE"), run: func(c call) int { return runToken(c, f) },
	}
}

func runToken(c call, f tokenFlags) int {
	cfg, _, ok := load(c)
	if !ok {
		return exitFailure
	}
	if len(c.args) != 2 {
		_, _ = fmt.Fprintln(c.stderr, "Usage: fjord token [flags] ROOM IDENTITY")
		return exitUsage
	}
	if cfg.JoinKey == "" {
		_, _ = fmt.Fprintln(c.stderr, "fjord token: FJ_JOIN_KEY is not set. Set it here and on the server to what this prints: openssl rand -hex 32")
		return exitFailure
	}
	join, err := f.claims(c.args[0], c.args[1])
	join.Audience = cfg.JoinAudience
	var signed string
	if err == nil {
		signed, err = token.JoinKeys{[]byte(cfg.JoinKey)}.Sign(join)
	}
	if err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord token:", err)
		return exitUsage
	}
	if _, err := fmt.Fprintln(c.stdout, signed); err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord token:", err)
		return exitFailure
	}
	return exitOK
}

func (f tokenFlags) claims(room, identity string) (j token.Join, err error) {
	j = token.Join{Room: room, Subject: identity, Issued: time.Now(), Expires: time.Now().Add(f.valid)}
	if f.hidden {
		j.Hidden = true
	}
	if f.create {
		j.Create = map[string]any{}
	}
	if j.Attributes, err = jsonFlag("attributes", f.attributes); err != nil {
		return j, err
	}
	if j.Permissions, err = jsonFlag("permissions", f.permissions); err != nil {
		return j, err
	}
	return j, httpapi.CheckJoin(j)
}

// jsonFlag is nil for a flag that is not given.
func jsonFlag(name, text string) (value any, err error) {
	if text != "" && (!json.Valid([]byte(text)) || jsonvalue.Decode([]byte(text), &value) != nil) {
		err = fmt.Errorf(`--%s is not JSON; quote it as in '{"name": "Ana"}'`, name)
	}
	return value, err
}
