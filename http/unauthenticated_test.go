package httpapi_test

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
)

// send posts a body of a type.
func send(api http.Handler, authorization, path, contentType string, body io.Reader) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, path, body)
	r.Header.Set("Content-Type", contentType)
	if authorization != "" {
		r.Header.Set("Authorization", authorization)
	}
	w := httptest.NewRecorder()
	api.ServeHTTP(w, r)
	return w
}

// TestStrangerBodies: without the token a small body is checked and answered as the
// original does it, however it comes. Of a large one only the size is checked.
func TestStrangerBodies(t *testing.T) {
	api := newTestAPI(nil)
	const plain, form = "application/json", "application/x-www-form-urlencoded"
	filler := strings.Repeat(" ", 5000)
	for name, c := range map[string]struct {
		contentType, path, body string
		status                  int
	}{
		"small":                   {plain, "/room", `{"maxPeers":1}`, 401},
		"none":                    {plain, "/room", "", 401},
		"large":                   {plain, "/room", `{"maxPeers":` + filler + `1}`, 401},
		"deep":                    {plain, "/room", strings.Repeat("[", 5000) + strings.Repeat("]", 5000), 401},
		"with a byte-order mark":  {plain, "/room", "\ufeff{}", 401},
		"of another type":         {"application/vnd.x+json; v=1", "/room", `{`, 400},
		"malformed":               {plain, "/room", `{"maxPeers":`, 400},
		"malformed at the start":  {plain, "/room", `}` + filler, 401},
		"malformed at the end":    {plain, "/room", `{}` + filler + `}`, 401},
		"white space":             {plain, "/room", "  ", 400},
		"much white space":        {plain, "/room", filler, 401},
		"too large":               {plain, "/room", strings.Repeat(" ", 8_000_001), 413},
		"too large, no JSON":      {"text/plain", "/room", strings.Repeat(" ", 8_000_001), 413},
		"largest":                 {plain, "/room", strings.Repeat(" ", 7_999_999) + "1", 401},
		"text":                    {"text/plain", "/room", "{", 401},
		"form":                    {form, "/room", "a=b", 401},
		"malformed form":          {form, "/room", "a=%zz", 400},
		"override":                {plain, "/room/x", `{"x":[1],"_method":"delete"}`, 401},
		"override by a form":      {form, "/room/x", "_method=DELETE", 401},
		"override by many parts":  {"multipart/form-data; boundary=b", "/room/x", "--b\r\nContent-Disposition: form-data; name=_method\r\n\r\nDELETE\r\n--b--\r\n", 401},
		"parts with no boundary":  {"multipart/form-data", "/room", "--b--\r\n", 400},
		"no override, no route":   {plain, "/room/x", `{"_method":7}`, 404},
		"a list has no parameter": {plain, "/room/x", `["_method"]`, 404},
	} {
		for how, body := range map[string]io.Reader{
			"at once": strings.NewReader(c.body), "in chunks": io.MultiReader(strings.NewReader(c.body)),
		} {
			if answer := send(api, "Bearer wrong", c.path, c.contentType, body); answer.Code != c.status {
				t.Errorf("%s, %s: %d %s, want %d", name, how, answer.Code, answer.Body, c.status)
			}
		}
	}
}

// TestStrangersHold: strangers whose bodies do not end take 32 MB and no more; who has
// the token is served all the same.
func TestStrangersHold(t *testing.T) {
	api := newTestAPI(nil)
	answers := make(chan int)
	var open []*io.PipeWriter
	const each, most = 4097, 32 << 20
	for range most / each {
		r, w := io.Pipe()
		open = append(open, w)
		go func() { answers <- send(api, "", "/room", "application/json", r).Code }()
	}
	for _, w := range open {
		if _, err := w.Write([]byte("[")); err != nil { // returns when it is read
			t.Fatal(err)
		}
	}
	endless, w := io.Pipe()
	defer w.Close()
	busy := send(api, "", "/room", "application/json", endless)
	if busy.Code != http.StatusServiceUnavailable || busy.Header().Get("Retry-After") != "1" {
		t.Errorf("one too many: %d, Retry-After %q", busy.Code, busy.Header().Get("Retry-After"))
	}
	if got := send(api, "Bearer token", "/room", "application/json", strings.NewReader("{}")); got.Code != http.StatusCreated {
		t.Errorf("with the token: %d %s", got.Code, got.Body)
	}
	var closing sync.WaitGroup
	closing.Go(func() {
		for _, w := range open {
			_, _ = w.Write([]byte("]"))
			_ = w.Close()
		}
	})
	for range open {
		if status := <-answers; status != http.StatusUnauthorized {
			t.Fatalf("a body that ends at last: %d", status)
		}
	}
	closing.Wait()
	if got := send(api, "", "/room", "application/json", strings.NewReader("{}")); got.Code != http.StatusUnauthorized {
		t.Errorf("afterwards: %d", got.Code)
	}
}

// TestComplexBodies: with the token, too, a body has only so many values.
func TestComplexBodies(t *testing.T) {
	api := newTestAPI(nil)
	const plain, form = "application/json", "application/x-www-form-urlencoded"
	part := "--b\r\nContent-Disposition: form-data; name=public\r\n\r\n\r\n"
	for name, c := range map[string]struct {
		contentType, body string
		status            int
	}{
		"values":            {plain, `{"public":[` + strings.Repeat("0,", 9_997) + `0]}`, 201},
		"too many values":   {plain, `{"public":[` + strings.Repeat("0,", 9_998) + `0]}`, 413},
		"deep":              {plain, `{"public":` + strings.Repeat("[", 99) + strings.Repeat("]", 99) + "}", 201},
		"too deep":          {plain, `{"public":` + strings.Repeat("[", 100) + strings.Repeat("]", 100) + "}", 413},
		"byte-order mark":   {plain, "\ufeff{\"maxPeers\":3}", 201},
		"checked behind it": {plain, "\ufeff{\"maxPeers\":-3}", 400},
		"fields":            {form, strings.Repeat("public&", 9_999), 201},
		"too many fields":   {form, strings.Repeat("public&", 10_000), 413},
		"parts":             {"multipart/form-data; boundary=b", strings.Repeat(part, 9_999) + "--b--", 201},
		"too many parts":    {"multipart/form-data; boundary=b", strings.Repeat(part, 10_000) + "--b--", 413},
	} {
		answer := send(api, "Bearer token", "/room", c.contentType, strings.NewReader(c.body))
		if answer.Code != c.status {
			t.Errorf("%s: %d %.200s, want %d", name, answer.Code, answer.Body, c.status)
		}
		if c.status == 413 && !strings.Contains(answer.Body.String(), "at most 10000 values are allowed, nested at most 100 deep") {
			t.Errorf("%s: %s", name, answer.Body)
		}
	}
}

// TestWrongInvitations: an address that tries many wrong invitations is told to wait;
// a good one gets in from there at any time, and other addresses notice nothing.
func TestWrongInvitations(t *testing.T) {
	signer, err := token.New("secret")
	if err != nil {
		t.Fatal(err)
	}
	api := newTestAPI(func(o *httpapi.Options) { o.Tokens, o.Rooms = signer, refusing{o.Rooms, room.ErrPeerLimit} })
	try := func(from, invitation string) *httptest.ResponseRecorder {
		r := httptest.NewRequest(http.MethodPost, "/call/join", strings.NewReader(invitationBody(invitation)))
		r.Header.Set("Content-Type", "application/json")
		r.RemoteAddr = from
		w := httptest.NewRecorder()
		api.ServeHTTP(w, r)
		return w
	}
	good, old := signer.SignInvitation("r", time.Now().Add(time.Hour)), signer.SignInvitation("r", time.Now().Add(-time.Hour))
	for _, office := range []string{"192.0.2.7:%", "[2001:db8:1:2::%]:80"} {
		at := func(n string) string { return strings.Replace(office, "%", n, 1) }
		for range 20 {
			if got := try(at("1"), "wrong"); got.Code != http.StatusBadRequest {
				t.Fatalf("%s: %d", office, got.Code)
			}
		}
		if got := try(at("2"), "wrong"); got.Code != http.StatusTooManyRequests || got.Header().Get("Retry-After") == "" {
			t.Errorf("%s, one too many: %d %v", office, got.Code, got.Header())
		}
		if got := try(at("3"), good); got.Code != http.StatusConflict { // the room is full: it got that far
			t.Errorf("%s, a good invitation: %d %s", office, got.Code, got.Body)
		}
		if got := try(at("4"), old); got.Code != http.StatusGone {
			t.Errorf("%s, an old invitation: %d %s", office, got.Code, got.Body)
		}
	}
	if got := try("192.0.2.8:1", "wrong"); got.Code != http.StatusBadRequest {
		t.Errorf("elsewhere: %d", got.Code)
	}
}

// FuzzStrangerBody: whatever a stranger sends is answered with a 4xx.
func FuzzStrangerBody(f *testing.F) {
	f.Add("application/json", []byte(`{"_method":"PUT"}`), false)
	f.Add("application/json", append(bytes.Repeat([]byte(" "), 5000), '}'), true)
	f.Add("multipart/form-data; boundary=b", []byte("--b\r\n\r\n\r\n--b--"), false)
	f.Add("application/x-www-form-urlencoded", []byte("a=%"), true)
	f.Add("a/b; c", []byte{0}, false)
	api := newTestAPI(nil)
	f.Fuzz(func(t *testing.T, contentType string, body []byte, chunked bool) {
		reader := io.Reader(bytes.NewReader(body))
		if chunked {
			reader = io.MultiReader(reader)
		}
		answer := send(api, "", "/room", contentType, reader)
		if answer.Code < 400 || answer.Code >= 500 {
			t.Errorf("%s %q: %d", contentType, body, answer.Code)
		}
	})
}
