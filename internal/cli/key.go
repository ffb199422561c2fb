package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	urfave "github.com/urfave/cli/v3"

	"github.com/fjord-media/fjord/internal/rules/project"
)

// keyArgs are the flags of fjord key.
type keyArgs struct {
	json, readOnly bool
	label          string
}

// shownKey is the API's key.
type shownKey struct {
	ID, Label, Secret string
	ReadOnly          bool
	CreatedAt         time.Time
}

func (k shownKey) rights() string {
	if k.ReadOnly {
		return "read-only"
	}
	return "full"
}

// label is quoted, because it is a user's text.
func (k shownKey) label() string {
	if k.Label == "" {
		return ""
	}
	return strconv.Quote(k.Label)
}

func keyCommand() command {
	var a keyArgs
	return command{
		name: "key", args: "[flags] ACTION [PROJECT | KEY]", summary: "add, list or revoke the keys of a project, or read-only keys for the whole server",
		uses: localAPIVariables(), run: func(c call) int { return runKey(c, a) },
		flags: []urfave.Flag{
			switchFlag("read-only", "with add: the key changes nothing, and gets no media, file or secret", &a.readOnly),
			&urfave.StringFlag{Name: "label", Usage: "with add: a `text` that says who has the key", Destination: &a.label},
			switchFlag("json", "print the server's response", &a.json),
		},
		examples: []string{"fjord key add clinic-a", "fjord key add --read-only --label=support", "fjord key list clinic-a", "fjord key revoke fjk_k3j7d2m5xq4z"},
	}
}

func runKey(c call, a keyArgs) int {
	var do func(server restClient) error
	switch action, name := firstTwo(c.args); {
	case len(c.args) > 2, len(c.args) == 2 && name == "":
	case action == "add" && (name != "" || a.readOnly):
		do = func(server restClient) error {
			fields := map[string]any{"readOnly": a.readOnly, "label": a.label}
			return askAndPrint(c, server, http.MethodPost, keysPath(name), fields, a.json, func(w io.Writer, k shownKey) {
				_, _ = fmt.Fprintf(w, "For:\t%s, %s\n", cmp.Or(name, "the whole server"), k.rights())
				printNewKey(w, k)
			})
		}
	case a.readOnly || a.label != "":
	case action == "list":
		do = func(server restClient) error { return listKeys(c, server, name, a.json) }
	case action == "revoke" && name != "":
		do = func(server restClient) error { return revokeKey(c, server, cmp.Or(project.KeyOfSecret(name), name)) }
	}

	if do == nil {
		_, _ = fmt.Fprintln(c.stderr, "Usage: fjord key add [--read-only] PROJECT | add --read-only | list [PROJECT] | revoke KEY")
		return exitUsage
	}
	return runWithServer(c, "key", do)
}

func firstTwo(args []string) (first, second string) {
	padded := append(slices.Clone(args), "", "")
	return padded[0], padded[1]
}

// keysPath is that of a project's keys, or without one, of the whole server's.
func keysPath(of string) string {
	if of == "" {
		return "/key"
	}
	return "/project/" + url.PathEscape(of) + "/key"
}

func listKeys(c call, server restClient, of string, asJSON bool) error {
	if of == "" {
		return askAndPrint(c, server, http.MethodGet, "/key", nil, asJSON, printKeys)
	}

	var p struct{ Keys json.RawMessage }
	if err := server.ask(http.MethodGet, "/project/"+url.PathEscape(of), nil, &p); err != nil {
		return err
	}
	return printData(c, p.Keys, asJSON, printKeys)
}

// revokeKey finds the key's project itself. The server knows a key that is revoked already by its id alone.
func revokeKey(c call, server restClient, id string) error {
	if !project.IsKeyID(id) {
		return errors.New("want the id or the secret of a key, which begin with fjk_")
	}

	var all []shownProject
	if err := server.ask(http.MethodGet, "/project", nil, &all); err != nil {
		return err
	}

	var owner string
	for _, p := range all {
		if slices.ContainsFunc(p.Keys, func(k shownKey) bool { return k.ID == id }) {
			owner = p.ID
		}
	}
	return askAndSay(c, server, keysPath(owner)+"/"+id, id+" is revoked, with its tokens and connections.")
}

func printKeys(w io.Writer, keys []shownKey) {
	_, _ = fmt.Fprintln(w, "ID\tRIGHTS\tCREATED\tLABEL")
	for _, k := range keys {
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", k.ID, k.rights(), k.CreatedAt.Local().Format(time.DateOnly), k.label())
	}
}

func printNewKey(w io.Writer, k shownKey) {
	_, _ = fmt.Fprintf(w, "Key:\t%s\nSecret:\t%s\n\nSecrets are shown only now.\n", k.ID, k.Secret)
}
