package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"text/tabwriter"

	urfave "github.com/urfave/cli/v3"

	"github.com/fjord-media/fjord/internal/base/brand"
)

// projectArgs are the flags of fjord project.
type projectArgs struct {
	json   bool
	fields map[string]any // of the request
}

// shownProject is the part of the API's project that the commands print.
type shownProject struct {
	ID, Name, WebhookSecret                  string
	WebhookURL, LiveKitWebhookURL            string
	MaxRooms, MaxPeers                       int
	MaxRequestsPerSecond                     int
	CallTitle, CallAccentColor, CallLogoPath string
	Keys                                     []shownKey
	Key                                      *shownKey
}

const projectUsage = "[flags] list | create NAME | show NAME | set NAME | delete NAME"

func projectCommand() command {
	a := projectArgs{fields: map[string]any{}}
	return command{
		name: "project", args: "[flags] ACTION [NAME]", summary: "manage the customers of a cluster: create, list, show, set or delete",
		uses: localAPIVariables(), run: func(c call) int { return runProject(c, a) },
		flags: []urfave.Flag{
			a.textFlag("webhook", "url", "webhookUrl", "where its webhooks go, or none"),
			a.textFlag("livekit-webhook", "url", "livekitWebhookUrl", "where its webhooks in LiveKit's format go, or none"),
			a.limitFlag("rooms", "maxRooms", "how many rooms it may have at once (default none)"),
			a.limitFlag("peers", "maxPeers", "how many peers may be connected at once (default none)"),
			a.limitFlag("requests", "maxRequestsPerSecond", "how many requests a second it may send to each node (default 100)"),
			a.textFlag("title", "text", "callTitle", "the title of its call page, or none"),
			a.textFlag("color", "hex", "callAccentColor", "the accent color of that page, or none"),
			valueFlag("logo", "file", "a PNG, JPEG or WebP for that page, or none", a.readLogo),
			switchFlag("json", "print the server's response", &a.json),
		},
		examples: []string{"fjord project create clinic-a", "fjord project set clinic-a --peers=200 --webhook=https://a.example/hook", "fjord project list"},
	}
}

func (a projectArgs) textFlag(name, kind, field, usage string) urfave.Flag {
	return valueFlag(name, kind, usage, func(value string) error {
		if a.fields[field] = value; value == "none" {
			a.fields[field] = nil
		}
		return nil
	})
}

func (a projectArgs) readLogo(file string) error {
	a.fields["callLogo"] = nil
	if file == "none" {
		return nil
	}

	logo, err := brand.OpenLogo(file)
	a.fields["callLogo"] = logo.Data // Base64 in JSON
	return err
}

func (a projectArgs) limitFlag(name, field, usage string) urfave.Flag {
	return valueFlag(name, "n", usage, func(value string) error {
		a.fields[field] = nil
		if value == "none" {
			return nil
		}

		n, err := strconv.Atoi(value)
		if a.fields[field] = n; err != nil || n < 1 {
			return errors.New("want a whole number, 1 or more, or none")
		}
		return nil
	})
}

// request is what the arguments ask for. Its method is "" if they make no sense.
func (a projectArgs) request(args []string) (method, path string) {
	hasSettings := len(a.fields) > 0
	if len(args) == 1 && args[0] == "list" && !hasSettings {
		return http.MethodGet, "/project"
	}
	if len(args) != 2 || args[1] == "" {
		return "", ""
	}

	switch path = "/project/" + url.PathEscape(args[1]); {
	case args[0] == "create":
		a.fields["name"] = args[1]
		return http.MethodPost, "/project"
	case args[0] == "set" && hasSettings:
		return http.MethodPatch, path
	case args[0] == "show" && !hasSettings:
		return http.MethodGet, path
	case args[0] == "delete" && !hasSettings:
		return http.MethodDelete, path
	}
	return "", ""
}

func runProject(c call, a projectArgs) int {
	method, path := a.request(c.args)
	if method == "" {
		_, _ = fmt.Fprintln(c.stderr, "Usage: fjord project "+projectUsage+"\nOnly create and set take settings, and set needs one.")
		return exitUsage
	}
	if len(a.fields) == 0 {
		a.fields = nil
	}

	return runWithServer(c, "project", func(server restClient) error {
		if method == http.MethodDelete {
			return askAndSay(c, server, path, c.args[1]+" is deleted, with its keys and rooms. Its recordings, reports and usage stay.")
		}
		if c.args[0] == "list" {
			return askAndPrint(c, server, method, path, nil, a.json, printProjects)
		}
		return askAndPrint(c, server, method, path, a.fields, a.json, printProject)
	})
}

// askAndSay sends a deletion.
func askAndSay(c call, server restClient, path, done string) error {
	if err := server.ask(http.MethodDelete, path, nil, nil); err != nil {
		return err
	}
	_, err := fmt.Fprintln(c.stdout, done)
	return err
}

// askAndPrint prints the data of a response as they are, or as a table.
func askAndPrint[T any](c call, server restClient, method, path string, fields map[string]any, asJSON bool, show func(io.Writer, T)) error {
	var text json.RawMessage
	if err := server.ask(method, path, fields, &text); err != nil {
		return err
	}
	return printData(c, text, asJSON, show)
}

func printData[T any](c call, text json.RawMessage, asJSON bool, show func(io.Writer, T)) error {
	if asJSON {
		_, err := fmt.Fprintf(c.stdout, "%s\n", text)
		return err
	}

	var result T
	if err := json.Unmarshal(text, &result); err != nil {
		return err
	}
	table := tabwriter.NewWriter(c.stdout, 0, 0, 2, ' ', 0)
	show(table, result)
	return table.Flush()
}

func limitText(n int) string {
	if n == 0 {
		return "no limit"
	}
	return strconv.Itoa(n)
}

func printProjects(w io.Writer, list []shownProject) {
	_, _ = fmt.Fprintln(w, "NAME\tID\tKEYS\tMAX ROOMS\tMAX PEERS")
	for _, p := range list {
		_, _ = fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\n", p.Name, p.ID, len(p.Keys), limitText(p.MaxRooms), limitText(p.MaxPeers))
	}
}

func printProject(w io.Writer, p shownProject) {
	_, _ = fmt.Fprintf(w, "Project:\t%s\nRooms:\t%s\nPeers:\t%s\nRequests:\t%d a second\n", p.ID, limitText(p.MaxRooms), limitText(p.MaxPeers), p.MaxRequestsPerSecond)
	_, _ = fmt.Fprintf(w, "Webhooks:\t%s\nLiveKit webhooks:\t%s\n", cmp.Or(p.WebhookURL, "none"), cmp.Or(p.LiveKitWebhookURL, "none"))
	for _, line := range [][2]string{{"Title", p.CallTitle}, {"Color", p.CallAccentColor}, {"Logo", p.CallLogoPath}} {
		if line[1] != "" {
			_, _ = fmt.Fprintf(w, "%s:\t%s\n", line[0], line[1])
		}
	}
	if p.Key == nil {
		for _, k := range p.Keys {
			_, _ = fmt.Fprintf(w, "Key:\t%s, %s %s\n", k.ID, k.rights(), k.label())
		}
		return
	}

	_, _ = fmt.Fprintf(w, "Webhook secret:\t%s\n", p.WebhookSecret)
	printNewKey(w, *p.Key)
}
