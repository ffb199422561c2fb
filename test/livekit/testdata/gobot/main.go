// Command gobot is a participant with LiveKit's Go SDK, for TestLiveKitComparison. It runs under
// test/browser/livekit/processes.mjs, and takes its requests over Node's IPC channel.
//
// With the argument "go-one" it uses one peer connection, and otherwise two.
package main

import (
	"encoding/json"
	"log"
	"os"
	"slices"
	"strconv"
)

// request has the arguments of all functions.
type request struct {
	ID   int
	Name string
	Args struct {
		URL, Token, From, Kind string
		Pitch                  int
		On                     bool
	}
}

func main() {
	fd, err := strconv.Atoi(os.Getenv("NODE_CHANNEL_FD"))
	if err != nil {
		log.Fatal("gobot needs Node's IPC channel")
	}
	channel := os.NewFile(uintptr(fd), "ipc")
	b := newBot(slices.Contains(os.Args, "go-one"))
	for in, out := json.NewDecoder(channel), json.NewEncoder(channel); ; {
		var r request
		if in.Decode(&r) != nil {
			return
		}
		reply := map[string]any{"id": r.ID}
		if reply["result"], err = b.handle(r); err != nil {
			reply["error"] = err.Error()
		}
		if out.Encode(reply) != nil {
			return
		}
	}
}
