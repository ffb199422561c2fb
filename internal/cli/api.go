package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	urfave "github.com/urfave/cli/v3"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
)

var apiMethods = []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete}

func apiCommand() command {
	return command{
		name: "api", args: "[flags] METHOD PATH [JSON]", summary: "send a REST request to the server on this machine, and print the response",
		uses: localAPIVariables(), run: runAPI,
		examples: []string{
			"fjord api GET /room",
			`fjord api POST /room '{"roomId":"standup"}'`,
			"fjord api POST /room @room.json      # the JSON is in a file",
			"fjord api POST /room - < room.json   # the JSON is on standard input",
			"fjord api GET /openapi.json          # describes all requests",
		},
	}
}

func runAPI(c call) int {
	if mistake := apiUsageMistake(c.args); mistake != "" {
		_, _ = fmt.Fprintf(c.stderr, "fjord api: %s\nUsage: fjord api [flags] METHOD PATH [JSON]\n", mistake)
		return exitUsage
	}
	return runWithServer(c, "api", func(server restClient) error {
		method := strings.ToUpper(c.args[0])
		path, err := requestPath(server.cfg, c.args[1])
		if err != nil {
			return err
		}
		body, err := requestBody(c, c.args[2:])
		if err != nil {
			return err
		}
		server.wantsAdvice = true
		return server.request(method, path, body, func(response *http.Response) error { return printResponse(c.stdout, response) })
	})
}

// apiUsageMistake is "" if the arguments are a method, a path and perhaps a body.
func apiUsageMistake(args []string) string {
	switch {
	case len(args) == 0:
		return "the method and the path are missing; for examples, see: fjord help api"
	case !slices.Contains(apiMethods, strings.ToUpper(args[0])):
		return fmt.Sprintf("the first argument must be one of the methods %s, not %q", strings.Join(apiMethods, ", "), args[0])
	case len(args) == 1, strings.TrimSpace(args[1]) == "", strings.HasPrefix(args[1], "{"):
		return "the path is missing, such as /room"
	case len(args) > 3 && strings.ContainsAny(args[2], typographicQuotes):
		return "the JSON has typographic quotes, so the shell has split it; replace them with ' and \""
	case len(args) > 3:
		return `the JSON must be one argument; put it in single quotes, as in '{"roomId": "standup"}'`
	case len(args) == 3 && strings.EqualFold(args[0], http.MethodGet):
		return "GET takes no JSON; put its parameters into the path, as in '/local-recording?roomId=standup'"
	}
	return ""
}

var (
	urlScheme = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9+.-]*://`)
	// leadingHost matches a URL without a scheme. No route's first segment looks like this.
	leadingHost = regexp.MustCompile(`^(?i:localhost(/|$)|[^/?]*:\d+(/|$)|[^/?]*\.[^/?]*/)`)
	// unescaped matches a valid escape, or else a character that a request's path and query may not have.
	unescaped = regexp.MustCompile(`%[0-9a-fA-F]{2}|[^A-Za-z0-9._~!$&'()*+,;=:@/?-]`)
)

// requestPath is the escaped path and query of what the user has typed. Of a whole URL it keeps only
// those, so the token goes to the configured server in every case.
func requestPath(cfg config.Config, typed string) (string, error) {
	path := strings.TrimSpace(typed)
	if strings.IndexAny(path, typographicQuotes) == 0 {
		return "", errors.New("the path is in typographic quotes; replace them with '")
	}
	if scheme := urlScheme.FindString(path); scheme != "" || leadingHost.MatchString(path) {
		path = path[len(scheme):]
		end := strings.IndexAny(path+"/", "/?")
		host := path[:end]
		if !isServerAddress(cfg, strings.ToLower(scheme), host) {
			return "", fmt.Errorf("%s is not the address of the server at %s, and this command sends the API token to no other. "+
				"Give only the path, or choose the server with --env-file or --port", host, serverURL(cfg))
		}
		path = path[end:]
		if _, prefix, found := strings.Cut(strings.TrimRight(cfg.Host, "/"), "/"); found { // which a proxy would remove
			path = strings.TrimPrefix(path, "/"+prefix+"/")
		}
	}
	return "/" + unescaped.ReplaceAllStringFunc(strings.TrimLeft(path, "/"), func(match string) string {
		if len(match) == len("%20") && match[0] == '%' {
			return match
		}
		return url.PathEscape(match)
	}), nil
}

// isServerAddress reports whether the host and port of a URL are among those that the settings give the server.
func isServerAddress(cfg config.Config, scheme, typed string) bool {
	withPort := func(scheme, address string) string {
		u := url.URL{Host: strings.ToLower(address)}
		switch {
		case u.Port() != "":
			return u.Host
		case scheme == "http://":
			return net.JoinHostPort(u.Hostname(), "80")
		}
		return net.JoinHostPort(u.Hostname(), "443")
	}
	own := []string{serverURL(cfg), diagnostics.PublicURL(cfg, cfg.Host), diagnostics.PublicURL(cfg, cfg.PeerHost)}
	if cfg.IP.IsLoopback() || cfg.IP.IsUnspecified() {
		for _, host := range []string{"localhost", "127.0.0.1", "::1"} {
			own = append(own, "http://"+net.JoinHostPort(host, strconv.Itoa(cfg.Port)))
		}
	}
	return slices.ContainsFunc(own, func(address string) bool {
		u, err := url.Parse(address)
		return err == nil && u.Host != "" && withPort(u.Scheme+"://", u.Host) == withPort(scheme, typed)
	})
}

// printResponse copies files as they are. It ends the API's JSON and texts with a newline, and indents JSON for a terminal.
func printResponse(out io.Writer, response *http.Response) error {
	kind, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	isFile := response.Header.Get("Content-Disposition") != "" || kind != "" && kind != "application/json"
	isText := strings.HasPrefix(kind, "text/") || strings.HasSuffix(kind, "json") || strings.HasSuffix(kind, "mpegurl")
	if isFile && !isText && isTerminal(out) {
		return fmt.Errorf("the response is a file of the type %s; to save it, add: > FILE", kind)
	}
	if isFile {
		_, err := io.Copy(out, response.Body)
		return err
	}
	body, err := io.ReadAll(response.Body)
	if err != nil || len(body) == 0 {
		return err
	}
	var indented bytes.Buffer
	if isTerminal(out) && json.Indent(&indented, body, "", "  ") == nil {
		body = indented.Bytes()
	}
	_, err = out.Write(append(bytes.TrimSuffix(body, []byte("\n")), '\n'))
	return err
}

// completeAPI offers the methods, and then the paths that need no id.
func completeAPI(ctx context.Context, sub *urfave.Command) {
	args := sub.Args().Slice()
	var words []string
	switch {
	case slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") }):
		urfave.DefaultCompleteWithFlags(ctx, sub)
	case len(args) == 0:
		words = apiMethods
	case len(args) == 1:
		words = []string{"/room", "/events", "/health", "/cluster", "/local-recording", "/recording", "/stored-stream", "/telephony/trunk", "/telephony/rule", "/telephony/call", "/openapi.json"}
	}
	for _, word := range words {
		_, _ = fmt.Fprintln(sub.Root().Writer, word)
	}
}
