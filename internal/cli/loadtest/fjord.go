package loadtest

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/cli/mediaclient"
)

const (
	dialLimit   = 10 * time.Second
	redialPause = 500 * time.Millisecond
)

// Fjord is a Fjord or Fishjam server.
type Fjord struct {
	API     *url.URL // any node of the cluster
	Token   string
	Metrics []string // URLs of the nodes whose usage is summed

	client http.Client
	mu     sync.Mutex
	rooms  map[string]*opened
	others []string // the addresses that clients have been moved to
}

// opened is a room and the node that has it.
type opened struct {
	once sync.Once
	id   string
	node *url.URL
	err  error
}

// Join implements Server.
func (f *Fjord) Join(ctx context.Context, p Person) (leave func(), err error) {
	r, err := f.room(ctx, p.Room)
	if err != nil {
		return nil, err
	}
	simulcast := p.Client.Variant != ""
	for _, s := range p.Sources {
		simulcast = simulcast || len(s.RIDs) > 0
	}
	var added struct{ Data struct{ Token string } }
	body := fmt.Sprintf(`{"type":"webrtc","options":{"enableSimulcast":%v}}`, simulcast)
	if p.Client.Pool != nil && !p.Watches { // a pool gets the speakers without asking
		body = `{"type":"webrtc","permissions":{"subscribe":false}}`
	}
	if err := f.callRoom(ctx, http.MethodPost, r, "/peer", body, &added); err != nil {
		return nil, err
	}

	s := mediaclient.NewSession(mediaclient.SessionOptions{
		Addresses: f.addresses(r), Secure: f.API.Scheme == "https", Token: added.Data.Token,
		DialLimit: dialLimit, RedialPause: redialPause, Redirected: f.learn, Quiet: p.Quiet,
	}, p.Client, p.Sources...)
	if err := s.Await(ctx, func(*mediaclient.Client) bool { return true }); err != nil {
		s.Leave()
		return nil, fmt.Errorf("websocket at %s: %w", r.node.Host, err)
	}

	if len(p.Sources) > 0 {
		if err := s.Await(ctx, (*mediaclient.Client).Connected); err != nil {
			s.Leave()
			return nil, fmt.Errorf("no connection for media: %w", err)
		}
	}
	if p.Entered != nil {
		p.Entered(s)
	}
	return s.Leave, nil
}

func (f *Fjord) learn(address string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !slices.Contains(f.others, address) {
		f.others = append(f.others, address)
	}
}

// addresses begin with the node of a room. The others serve it after a drain of that node.
func (f *Fjord) addresses(r *opened) []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	all := []string{r.node.Host + r.node.Path}
	for _, address := range append(slices.Clone(f.others), f.API.Host+f.API.Path) {
		if !slices.Contains(all, address) {
			all = append(all, address)
		}
	}
	return all
}

// callRoom asks the first node that can be reached, and returns the first error if none can.
func (f *Fjord) callRoom(ctx context.Context, method string, r *opened, path, body string, answer any) (first error) {
	for _, address := range f.addresses(r) {
		node, err := url.Parse(f.API.Scheme + "://" + address)
		if err == nil {
			err = f.call(ctx, method, node, "/room/"+url.PathEscape(r.id)+path, body, answer)
		}
		if _, unreachable := errors.AsType[*url.Error](err); !unreachable {
			return err
		}
		first = cmp.Or(first, err)
	}
	return first
}

// room is a room of the test, made when somebody joins it first. It ends by itself some
// time after the last has left.
func (f *Fjord) room(ctx context.Context, name string) (*opened, error) {
	f.mu.Lock()
	if f.rooms == nil {
		f.rooms = map[string]*opened{}
	}
	r := f.rooms[name]
	if r == nil {
		r = &opened{}
		f.rooms[name] = r
	}
	f.mu.Unlock()
	r.once.Do(func() { r.err = f.open(ctx, name, r) })
	return r, r.err
}

func (f *Fjord) open(ctx context.Context, name string, r *opened) error {
	var made struct {
		Data struct {
			Fishjam   string `json:"fishjam_address"`
			Jellyfish string `json:"jellyfish_address"`
			Room      struct{ ID string }
		}
	}
	if err := f.call(ctx, http.MethodPost, f.API, "/room", fmt.Sprintf(`{"roomId":%q,"peerlessPurgeTimeout":60}`, name), &made); err != nil {
		return err
	}
	at := cmp.Or(made.Data.Fishjam, made.Data.Jellyfish)
	var err error
	r.id = made.Data.Room.ID
	r.node, err = url.Parse(f.API.Scheme + "://" + at)
	return err
}

// Close ends the rooms of the test.
func (f *Fjord) Close(ctx context.Context) {
	f.mu.Lock()
	rooms := slices.Collect(maps.Values(f.rooms))
	f.mu.Unlock()

	for _, r := range rooms {
		if r.node != nil {
			_ = f.callRoom(ctx, http.MethodDelete, r, "", "", nil) // else it ends by itself
		}
	}
	f.client.CloseIdleConnections()
}

// maxAnswer bounds what is read of an answer.
const maxAnswer = 16 << 20

func (f *Fjord) call(ctx context.Context, method string, base *url.URL, path, body string, answer any) error {
	request, err := http.NewRequestWithContext(ctx, method, base.String()+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+f.Token)
	request.Header.Set("Content-Type", "application/json")
	response, err := f.client.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	switch {
	case err != nil:
		return err
	case response.StatusCode == http.StatusUnauthorized:
		return fmt.Errorf("The server at %s refuses the token. Set FJ_SERVER_API_TOKEN to the server's.", base.Host)
	case response.StatusCode/100 != 2:
		return fmt.Errorf("%s answers %s %s with status %d: %.200s", base.Host, method, path, response.StatusCode, text)
	case answer == nil:
		return nil
	}
	return json.Unmarshal(text, answer)
}

var errNoMetrics = errors.New("the server does not tell what its process uses")

// Usage implements Server.
func (f *Fjord) Usage(ctx context.Context) (sum Usage, err error) {
	if len(f.Metrics) == 0 {
		return sum, errNoMetrics
	}
	for _, metrics := range f.Metrics {
		u, err := f.UsageAt(ctx, metrics)
		if err != nil {
			return Usage{}, err
		}
		sum.CPU, sum.Memory = sum.CPU+u.CPU, sum.Memory+u.Memory
	}
	return sum, nil
}

// UsageAt reads the metrics of one node.
func (f *Fjord) UsageAt(ctx context.Context, metrics string) (u Usage, err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, metrics, nil)
	if err != nil {
		return u, err
	}
	response, err := f.client.Do(request)
	if err != nil {
		return u, err
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	if err != nil {
		return u, err
	}
	return usageOf(text)
}

// usageOf finds what a process has used among its metrics.
func usageOf(metrics []byte) (u Usage, err error) {
	found := 0
	for lines := bufio.NewScanner(bytes.NewReader(metrics)); lines.Scan(); {
		name, value, _ := strings.Cut(lines.Text(), " ")
		n, err := strconv.ParseFloat(value, 64)
		switch {
		case err != nil:
		case name == "process_cpu_seconds_total":
			u.CPU = time.Duration(n * float64(time.Second))
			found++
		case name == "process_resident_memory_bytes":
			u.Memory = int64(n)
			found++
		}
	}
	if found < 2 {
		return u, errNoMetrics
	}
	return u, nil
}
