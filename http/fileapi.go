package httpapi

import (
	"context"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/services/archive"
)

// fileAPI serves HLS streams and recordings. Its capitalized fields are those of Options.
type fileAPI struct {
	Rooms         room.Service
	RoomElsewhere func(context.Context, room.ID) (address string, elsewhere bool, err error)
	Streams       Streams
	PastStreams   PastStreams
	Archive       *archive.Archive
	Resources     string
	Tokens        *token.Signer

	addresses roomAddresses
	urls      urlSigner
	errors    errorWriter
}

func newFileAPI(o Options, errs errorWriter, urls urlSigner) *fileAPI {
	a := &fileAPI{
		Rooms: o.Rooms, RoomElsewhere: o.RoomElsewhere, Streams: o.Streams, PastStreams: o.PastStreams, Archive: o.Archive,
		Resources: o.Resources, Tokens: o.Tokens, addresses: errs.addresses, urls: urls, errors: errs,
	}
	if a.Archive == nil {
		a.Archive = &archive.Archive{Own: archive.Node{Address: o.Host, Streams: a.recordings(), Live: a.appends}, Logger: o.Logger}
	}
	return a
}

// routes adds the routes below /hls, /recording, /stored-stream and /local-recording. The handlers on r check a signature
// or the API token themselves.
func (a *fileAPI) routes(r, auth gin.IRoutes) {
	auth.GET("/recording", a.listRecordings)
	auth.GET("/stored-stream", a.listStoredStreams)
	auth.DELETE(storedStreamPath, a.deleteStoredStream)
	auth.DELETE("/recording/:recording_id", a.deleteRecording)
	r.GET("/recording/:recording_id/:filename", a.recordingFile)
	r.GET("/hls/:room_id/:filename", a.hlsFile)
	if a.Tokens != nil {
		auth.POST("/recording/:recording_id/url", a.signRecording)
		auth.POST(storedStreamPath+"/url", a.signStoredStream)
		auth.POST("/hls/:room_id/url", a.signStream)
		r.GET("/recording/:recording_id"+signedFile, a.recordingFile)
		r.GET("/hls/:room_id"+signedFile, a.hlsFile)
	}
	a.localRecordingRoutes(r, auth)
}
