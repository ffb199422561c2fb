package members

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/node"
)

// Handlers serve the requests that Fjord nodes send each other, by name.
// Arguments and responses are bytes, usually JSON.
type Handlers map[string]func(ctx context.Context, args []byte) ([]byte, error)

// Answer is that of one node.
type Answer struct {
	Node string
	JSON []byte
	Err  error // why there is none: the node does not know the question, or is too slow
}

// ErrUnknownRequest is the error of a node whose release does not support a request. Its text
// identifies it between nodes.
var ErrUnknownRequest = errors.New("unknown question") // words:ok: sent to other nodes

// AskAll sends a request to all Fjord nodes that respond, at once, for ListLimit and the margin at most.
func (c *Client) AskAll(ctx context.Context, question string, args []byte) []Answer {
	ctx, cancel := context.WithTimeout(ctx, ListLimit+c.members.MaxMargin())
	defer cancel()
	now := time.Now()
	c.AwaitProbes(ctx, func(x *Node) bool { return x.Available(now) })
	asked := c.members.List(func(x *Node) bool { return x.Fjord && x.Responds(now) })
	list := make([]Answer, len(asked))
	var g run.Parallel
	for i, member := range asked {
		g.Go(func() error {
			list[i].Node = member.Node
			list[i].JSON, list[i].Err = c.AskNode(ctx, member.Node, question, args)
			return nil
		})
	}
	_ = g.Wait() // never fails: errors are in list
	return list
}

// AskNode sends a request to one Fjord node, for ForwardLimit and the margin at most.
func (c *Client) AskNode(ctx context.Context, name, question string, args []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, ForwardLimit+c.members.Margin(name))
	defer cancel()
	answer, err := c.Ask(ctx, name, question, args)
	unknown := fmt.Errorf("%s: %w", question, ErrUnknownRequest)
	if err != nil && (errors.Is(err, node.ErrUndef) || err.Error() == unknown.Error()) {
		return nil, unknown
	}
	return answer, err
}

// ServeJSON makes a handler whose arguments and response are JSON.
func ServeJSON[In, Out any](serve func(context.Context, In) (Out, error)) func(context.Context, []byte) ([]byte, error) {
	return func(ctx context.Context, request []byte) ([]byte, error) {
		var in In
		if err := json.Unmarshal(request, &in); err != nil {
			return nil, err
		}
		out, err := serve(ctx, in)
		if err != nil {
			return nil, err
		}
		return json.Marshal(out)
	}
}

// AskJSON is AskNode for a handler of ServeJSON.
func (c *Client) AskJSON(ctx context.Context, name, request string, in, out any) error {
	args, _ := json.Marshal(in) // strings and integers
	response, err := c.AskNode(ctx, name, request, args)
	if err != nil {
		return err
	}
	return json.Unmarshal(response, out)
}
