package rtc

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// maxJoinRequest bounds the inflated size, in bytes.
const maxJoinRequest = 512 << 10

// readQuery reads either form of a client's settings.
func readQuery(q url.Values) (*lkpb.JoinRequest, error) {
	if q.Has("join_request") {
		request, err := unwrap(q.Get("join_request"))
		if err != nil {
			return nil, fmt.Errorf("join_request: %w", err)
		}
		return request, nil
	}
	on := func(name string) bool { return q.Get(name) == "1" || strings.EqualFold(q.Get(name), "true") }
	request := &lkpb.JoinRequest{
		ClientInfo: readClient(q), Reconnect: on("reconnect"), ParticipantSid: strings.ToValidUTF8(q.Get("sid"), ""),
		ConnectionSettings: &lkpb.ConnectionSettings{AutoSubscribe: on("auto_subscribe") || q.Get("auto_subscribe") == "", AdaptiveStream: on("adaptive_stream")},
	}
	if text, err := unbase64(q.Get("attributes")); err != nil || len(text) > 0 && json.Unmarshal(text, &request.ParticipantAttributes) != nil {
		return nil, errors.New("attributes: expected a JSON object of strings, in base64")
	}
	return request, nil
}

func readClient(q url.Values) *lkpb.ClientInfo {
	text := func(name string) string { return strings.ToValidUTF8(q.Get(name), "") }
	number := func(name string) int32 {
		n, _ := strconv.ParseInt(q.Get(name), 10, 32) // 0 stands for the oldest version
		return int32(n)
	}
	sdk := strings.NewReplacer("IOS", "SWIFT", "REACTNATIVE", "REACT_NATIVE", "UNITYWEB", "UNITY_WEB").Replace(strings.ToUpper(q.Get("sdk")))
	client := &lkpb.ClientInfo{
		Sdk: lkpb.ClientInfo_SDK(lkpb.ClientInfo_SDK_value[sdk]), Version: text("version"), Os: text("os"), Browser: text("browser"),
		BrowserVersion: text("browser_version"), DeviceModel: text("device_model"), Protocol: number("protocol"), ClientProtocol: number("client_protocol"),
	}
	for name := range strings.SplitSeq(q.Get("capabilities"), ",") {
		if value, known := lkpb.ClientInfo_Capability_value[strings.TrimSpace(name)]; known {
			client.Capabilities = append(client.Capabilities, lkpb.ClientInfo_Capability(value))
		}
	}
	return client
}

func unwrap(text string) (*lkpb.JoinRequest, error) {
	data, err := unbase64(text)
	if err != nil {
		return nil, err
	}
	var wrapped lkpb.WrappedJoinRequest
	if err = proto.Unmarshal(data, &wrapped); err != nil {
		return nil, err
	}
	var content io.Reader = bytes.NewReader(wrapped.GetJoinRequest())
	if wrapped.GetCompression() != lkpb.WrappedJoinRequest_NONE {
		if content, err = gzip.NewReader(content); err != nil {
			return nil, err
		}
	}
	if data, err = io.ReadAll(io.LimitReader(content, maxJoinRequest+1)); err != nil {
		return nil, err
	}
	if len(data) > maxJoinRequest {
		return nil, fmt.Errorf("it exceeds the limit of %d bytes", maxJoinRequest)
	}
	request := &lkpb.JoinRequest{ClientInfo: &lkpb.ClientInfo{}}
	return request, proto.UnmarshalOptions{Merge: true}.Unmarshal(data, request)
}

// unbase64 takes both alphabets. A plus sign that the client has not escaped arrives as a space.
func unbase64(text string) ([]byte, error) {
	return base64.RawURLEncoding.DecodeString(toRawURL.Replace(text))
}

var toRawURL = strings.NewReplacer("+", "-", " ", "-", "/", "_", "=", "")
