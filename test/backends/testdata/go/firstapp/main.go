// Command firstapp is docs/guides/peer-tokens.md with a client that is generated into this package. It prints
// the peer's token, and goes on when the peer has connected.
package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"time"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func authorize(_ context.Context, r *http.Request) error {
	r.Header.Set("Authorization", "Bearer "+os.Getenv("FJ_SERVER_API_TOKEN"))
	return nil
}

func main() {
	ctx := context.Background()
	fjord := must(NewClientWithResponses(os.Getenv("FJORD_URL"), WithRequestEditorFn(authorize)))

	config := RoomConfig{RoomId: new("first"), VideoCodec: new(RoomConfigVideoCodec("h264"))}
	room := must(fjord.CreateRoomWithResponse(ctx, config)).JSON201.Data.Room.Id
	ana := AddPeerJSONRequestBody{Type: "webrtc", Identity: new("user-1"), Attributes: &Attributes{"name": "Ana"}}
	fmt.Println("token:", must(fjord.AddPeerWithResponse(ctx, room, ana)).JSON201.Data.Token)

	for ; ; time.Sleep(50 * time.Millisecond) {
		if peer := must(fjord.GetRoomWithResponse(ctx, room)).JSON200.Data.Peers[0]; peer.Status == "connected" {
			fmt.Println("connected:", *peer.Identity, (*peer.Attributes)["name"])
			break
		}
	}

	var request NewComponent
	if err := request.FromNewHLSComponent(NewHLSComponent{Options: &HLSOptions{LowLatency: new(true)}}); err != nil {
		panic(err)
	}
	stream := must(must(fjord.AddComponentWithResponse(ctx, room, request)).JSON201.Data.AsHLSComponent())
	fmt.Println("low latency:", stream.Properties.LowLatency)

	must(fjord.DeleteRoomWithResponse(ctx, room))
	fmt.Println("deleted:", must(must(fjord.GetRoomWithResponse(ctx, room)).JSON404.Errors.AsErrorErrors0()))
}
