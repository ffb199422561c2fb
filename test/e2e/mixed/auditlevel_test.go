package mixed

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestAuditLogAtEveryLevel(t *testing.T) {
	for structured, line := range map[bool]string{false: `(?m)^.*\[info\] audit$`, true: `.*"severity":"info","message":"audit".*`} {
		t.Run(fmt.Sprint("JSON ", structured), func(t *testing.T) {
			env := map[string]string{"FJ_LOG_LEVEL": "error", "FJ_STRUCTURED_LOGGING": fmt.Sprint(structured)}
			withServices(t, 1, standalone, env, func(t *testing.T, l *serviceLab) {
				n := l.Nodes[0]
				requests := []apiRequest{
					{http.MethodPost, "/room", `{"roomId":"talk"}`},
					{http.MethodPut, "/log/level", `{"level":"warning"}`},
					{http.MethodDelete, "/room/talk", ""},
					{http.MethodPost, "/key", ""},
					{http.MethodGet, "/backup", ""},
				}
				for _, r := range requests {
					if status := n.Status(r.method, r.path, r.body); status >= http.StatusMultipleChoices {
						t.Fatalf("%v: %d", r, status)
					}
				}
				n.WaitLog(t, time.Second, "/backup")

				got := n.Matches(line)
				if len(got) != len(requests) || strings.Contains(n.Log(), "Created room") {
					t.Fatalf("the log is %s", n.Log())
				}
				for i, r := range requests {
					if !strings.Contains(got[i], r.method) || !strings.Contains(got[i], r.path) {
						t.Errorf("%v has the line %s", r, got[i])
					}
				}

				for range 500 {
					_, _, _ = n.As("wrong").Do(http.MethodGet, "/room", "") // the log has the result
				}
				n.Stop(t)
				if refusals := strings.Join(n.Matches(line)[len(requests):], "\n"); countRequests(refusals) != 500 {
					t.Errorf("after a stop, the log counts %d of 500 refusals", countRequests(refusals))
				}
			})
		})
	}
}

var omittedField = regexp.MustCompile(`omitted\W+(\d+)`)

// countRequests is the number of requests for which some audit lines stand.
func countRequests(lines string) int {
	n := strings.Count(lines, "\n") + 1
	for _, match := range omittedField.FindAllStringSubmatch(lines, -1) {
		omitted, _ := strconv.Atoi(match[1]) // it has only digits
		n += omitted
	}
	return n
}
