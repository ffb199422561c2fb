// Command testpicture publishes a moving test picture and a quiet chime in a
// room, through the REST interface and the peer socket as any application would:
//
//	testpicture -api http://localhost:5002 ROOM
//
// The API token is that of $FJ_SERVER_API_TOKEN, else the one of development
// mode. It connects again when it loses the connection, and ends when somebody
// removes its peer or the room.
package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"
)

func main() {
	api := flag.String("api", "http://localhost:5002", "`URL` of the node that holds the room")
	flag.Usage = func() {
		fmt.Fprintln(flag.CommandLine.Output(), "Usage: testpicture [-api URL] ROOM")
		flag.PrintDefaults()
	}
	flag.Parse()
	if flag.NArg() != 1 {
		flag.Usage()
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	g := guest{api: *api, token: cmp.Or(os.Getenv("FJ_SERVER_API_TOKEN"), "development"), room: flag.Arg(0), out: os.Stdout, faults: os.Stderr}
	if err := g.stay(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "testpicture:", err)
		stop()
		os.Exit(1) //nolint:gocritic // stop has been called
	}
}

const (
	requestLimit = 5 * time.Second
	attempts     = 10 // in a row without success
)

// guest is a room's visitor that shows the picture.
type guest struct {
	api, token, room string
	out, faults      io.Writer
}

// errNoRoom and errRefused are answers that another attempt does not change.
var (
	errNoRoom  = errors.New("there is no such room")
	errRefused = errors.New("refused")
)

// stay publishes until ctx is done or the peer or the room is removed; errors are
// for what trying again does not mend.
func (g guest) stay(ctx context.Context) error {
	was := false
	for failed := 0; ; failed++ {
		err := g.visit(ctx, func() {
			was, failed = true, 0
			fmt.Fprintf(g.out, "The test pattern is in room %s.\n", g.room)
		})
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, errRemoved), was && errors.Is(err, errNoRoom):
			fmt.Fprintf(g.out, "The test pattern has left: %v.\n", err)
			return nil
		case errors.Is(err, errNoRoom), errors.Is(err, errRefused), failed == attempts:
			return err
		}
		fmt.Fprintln(g.faults, "testpicture: trying again:", err)
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

// visit adds a peer, publishes as that peer, and removes it.
func (g guest) visit(ctx context.Context, started func()) error {
	var added struct {
		Data struct {
			Peer struct {
				ID string `json:"id"`
			} `json:"peer"`
			Token  string `json:"token"`
			Socket string `json:"peer_websocket_url"`
		} `json:"data"`
	}
	if err := g.ask(ctx, http.MethodPost, "/peer", `{"type":"webrtc","options":{"enableSimulcast":false}}`, &added); err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = g.ask(ctx, http.MethodDelete, "/peer/"+added.Data.Peer.ID, "", nil) // it may be gone, as may the node
	}()
	return publish(ctx, socketURL(g.api, added.Data.Socket), added.Data.Token, started)
}

// ask makes a request about the room; answer may be nil.
func (g guest) ask(ctx context.Context, method, path, body string, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, g.api+"/room/"+g.room+path, bytes.NewBufferString(body))
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+g.token)
	r.Header.Set("Content-Type", "application/json")
	got, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer got.Body.Close()
	text, err := io.ReadAll(io.LimitReader(got.Body, 1<<20))
	switch {
	case err != nil:
		return err
	case got.StatusCode == http.StatusNotFound:
		return fmt.Errorf("%w: %s", errNoRoom, g.room)
	case got.StatusCode >= http.StatusInternalServerError:
		return fmt.Errorf("%s answers %d: %s", r.URL, got.StatusCode, text)
	case got.StatusCode >= http.StatusBadRequest:
		return fmt.Errorf("%w by %s: %s", errRefused, r.URL, text)
	case answer == nil:
		return nil
	}
	return json.Unmarshal(text, answer)
}
