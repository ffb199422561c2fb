package sfupeer

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/pion/webrtc/v4"
)

// WHIP is the HTTP side of a WHIP encoder (RFC 9725) or a WHEP player. Both make the same requests.
type WHIP struct {
	Token string
	HTTP  *http.Client // nil: one that waits for Limit
	// Rewrite, if set, changes an offer after Pion has applied it, to imitate another client.
	Rewrite func(offer string) string
}

// Resource is the session that a server has created for an offer.
type Resource struct {
	URL           string // absolute
	Offer, Answer string
	Header        http.Header
}

// Do makes any request with the token, and returns the response with its body.
func (w WHIP) Do(method, url, contentType, body string) (*http.Response, string, error) {
	request, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return nil, "", err
	}
	request.Header.Set("Authorization", "Bearer "+w.Token)
	request.Header.Set("Content-Type", contentType)
	response, err := cmp.Or(w.HTTP, &http.Client{Timeout: Limit}).Do(request)
	if err != nil {
		return nil, "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return response, string(text), err
}

// Post sends the connection's offer with all its candidates. It does not apply the answer, so no
// media connection begins.
func (w WHIP) Post(url string, pc *webrtc.PeerConnection) (Resource, error) {
	offer, err := pc.CreateOffer(nil)
	if err != nil {
		return Resource{}, err
	}
	gathered := webrtc.GatheringCompletePromise(pc)
	if err := pc.SetLocalDescription(offer); err != nil {
		return Resource{}, err
	}
	<-gathered
	sdp := pc.LocalDescription().SDP
	if w.Rewrite != nil {
		sdp = w.Rewrite(sdp)
	}
	response, answer, err := w.Do(http.MethodPost, url, "application/sdp", sdp)
	if err != nil {
		return Resource{}, err
	}
	location, err := response.Location()
	if err != nil || response.StatusCode != http.StatusCreated || response.Header.Get("Content-Type") != "application/sdp" {
		return Resource{}, fmt.Errorf("POST %s: %d %v %s", url, response.StatusCode, response.Header, answer)
	}
	return Resource{URL: location.String(), Offer: sdp, Answer: answer, Header: response.Header}, nil
}

// Connect is Post, and then applies the answer.
func (w WHIP) Connect(url string, pc *webrtc.PeerConnection) (Resource, error) {
	r, err := w.Post(url, pc)
	if err != nil {
		return Resource{}, err
	}
	return r, pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: r.Answer})
}

// NewConnection returns a connection of PlainAPI that is closed when the test ends.
func NewConnection(t testing.TB, moreCodecs ...string) *webrtc.PeerConnection {
	t.Helper()
	api, err := PlainAPI(moreCodecs...)
	if err != nil {
		t.Fatal(err)
	}
	pc, err := api.NewPeerConnection(webrtc.Configuration{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = pc.Close() })
	return pc
}
