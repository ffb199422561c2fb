package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/coder/websocket"
)

// notThere is the answer to a path or method that no route has; what a route
// does not find has other words.
const notThere = `{"errors":{"detail":"Not Found"}}`

// route is a line of routes.txt.
type route struct {
	status             int // 0: any
	method, path, body string
}

func parseRoutes(lines []string) (all []route) {
	for _, line := range lines {
		words := append(strings.SplitN(line, " ", 4), "", "", "")
		status, _ := strconv.Atoi(words[0]) // "-" is any
		all = append(all, route{status, words[1], words[2], words[3]})
	}
	return all
}

// String is the route without what it is asked for.
func (r route) String() string { return r.method + " " + r.path }

// server is the REST interface under test.
type server struct {
	base, token string
	words       map[string]string // what stands for a parameter of a path
	answers     []string          // the names in them
}

// CheckRoutes makes the requests of the list, in its order, but for the end of the
// room that they are about. It also returns the names in the data of the answers,
// as answers.txt has them.
func CheckRoutes(ctx context.Context, base, token string, lines []string) (results []Result, answers []string) {
	s := &server{base: base, token: token, words: map[string]string{}}
	all := parseRoutes(lines)
	last := func(r route) int {
		if r.String() == "DELETE /room/{room_id}" {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(all, func(a, b route) int { return last(a) - last(b) })
	for _, r := range all {
		results = append(results, Result{r.String(), s.check(ctx, r)})
	}
	slices.Sort(s.answers)
	return results, slices.Compact(s.answers)
}

// CheckAnswers looks for the names of the list in today's answers.
func CheckAnswers(listed, today []string) []Result {
	return compare(func(name string) string {
		route, field, _ := strings.Cut(name, ": ")
		return "in the answer to " + route + ", " + field
	}, listed, today)
}

func (s *server) check(ctx context.Context, r route) string {
	status, answer, err := s.ask(ctx, r)
	switch {
	case err != nil:
		return fmt.Sprintf("route %s: %v", r, err)
	case status == http.StatusNotFound && strings.TrimSpace(answer) == notThere:
		return fmt.Sprintf("route %s answers 404: there is no such route any more", r)
	case r.status != 0 && status != r.status:
		return fmt.Sprintf("route %s answers %d, it answered %d: %.300s", r, status, r.status, answer)
	}
	return ""
}

func (s *server) ask(ctx context.Context, r route) (status int, answer string, err error) {
	url := s.base + s.fill(r.path)
	if r.status == http.StatusSwitchingProtocols {
		ws, response, err := websocket.Dial(ctx, url, nil)
		if response == nil {
			return 0, "", err
		}
		if err != nil {
			text, _ := io.ReadAll(response.Body) // the library keeps its beginning
			return response.StatusCode, string(text), nil
		}
		return response.StatusCode, "", ws.CloseNow()
	}
	request, err := http.NewRequestWithContext(ctx, r.method, url, strings.NewReader(r.body))
	if err != nil {
		return 0, "", err
	}
	request.Header.Set("Authorization", "Bearer "+s.token)
	if r.body != "" {
		request.Header.Set("Content-Type", "application/json")
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	if response.Header.Get("Content-Type") == "application/x-ndjson" { // such a stream lasts until the server stops
		return response.StatusCode, "", nil
	}
	text, err := io.ReadAll(response.Body)
	s.learn(r, text)
	return response.StatusCode, string(text), err
}

// learn keeps the names in an answer, and the ids of what was made: later requests
// are about it.
func (s *server) learn(r route, answer []byte) {
	var told struct{ Data any }
	_ = json.Unmarshal(answer, &told) // pages and files have no names
	s.answers = append(s.answers, names(r.String()+": data", told.Data)...)
	var made struct {
		Data struct{ Room, Peer, Component struct{ ID string } }
	}
	_ = json.Unmarshal(answer, &made) // other answers make nothing
	for word, id := range map[string]string{
		"room_id": made.Data.Room.ID, "peer": made.Data.Peer.ID, "component_id": made.Data.Component.ID,
	} {
		if id != "" {
			s.words[word] = id
		}
	}
}

// fill puts ids in the place of parameters; what was not made is called x.
func (s *server) fill(path string) string {
	parts := strings.Split(path, "/")
	for i, part := range parts {
		word, ok := strings.CutPrefix(part, "{")
		if !ok {
			continue
		}
		word = strings.TrimSuffix(word, "}")
		if word == "id" {
			word = "component_id"
		}
		parts[i] = "x"
		if id := s.words[word]; id != "" {
			parts[i] = id
		}
	}
	return strings.Join(parts, "/")
}

// names lists the names in a JSON value, each with those around it.
func names(prefix string, value any) (all []string) {
	switch value := value.(type) {
	case map[string]any:
		for name, inner := range value {
			all = append(all, prefix+"."+name)
			all = append(all, names(prefix+"."+name, inner)...)
		}
	case []any:
		for _, inner := range value {
			all = append(all, names(prefix+"[]", inner)...)
		}
	}
	return all
}
