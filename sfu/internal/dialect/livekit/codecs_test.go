package livekit

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/prototext"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
	"github.com/fjord-media/fjord/sfu/internal/testpeer"
)

// offerCodecs is offer for video m-lines with several codecs each, such as "sendonly H264 VP8". It returns the answer's.
func (c *client) offerCodecs(lines ...string) (answered string) {
	c.t.Helper()
	sdp := testpeer.Offer("a", lines...)
	sections := strings.Split(sdp, "m=video 9 UDP/TLS/RTP/SAVPF 96")
	for i, line := range lines {
		_, codecs, _ := strings.Cut(line, " ")
		formats, attributes := "", ""
		for _, name := range strings.Fields(codecs) {
			payloadType := map[string]int{"VP8": 96, "VP9": 98, "H264": 102, "AV1": 104}[name]
			formats += fmt.Sprint(" ", payloadType)
			attributes += fmt.Sprintf("a=rtpmap:%d %s/90000\r\n", payloadType, name)
		}
		sections[i+1] = formats + strings.Replace(sections[i+1], "a=rtpmap:96 "+codecs+"/90000\r\n", attributes, 1)
	}
	c.got = nil
	c.say("offer {sdp: %q}", strings.Join(sections, "m=video 9 UDP/TLS/RTP/SAVPF"))
	return codecsOf(c.t, c.got[0].GetAnswer().GetSdp())
}

// codecsOf has the codecs of each video m-line, or "-" for an inactive one.
func codecsOf(t testing.TB, sdp string) string {
	o, err := jsep.ParseOffer(sdp)
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, l := range o.Lines {
		var names []string
		for _, c := range l.Codecs {
			names = append(names, c.Name)
		}
		if l.Direction == jsep.Inactive {
			names = []string{"-"}
		}
		if l.Kind == "video" {
			lines = append(lines, strings.Join(names, " "))
		}
	}
	return strings.Join(lines, ", ")
}

// joinAs takes the text format of a ClientInfo, and returns the enabled video codecs.
func joinAs(t *testing.T, info string, oneConnection bool) (c *client, enabled string) {
	c = &client{Peer: testpeer.New(t), t: t, info: &lkpb.ClientInfo{}}
	c.hello = lk.Hello{Profile: lk.Profile{SID: lk.NewParticipantSID(me)}, Permission: everything(), OneConnection: oneConnection}
	if err := prototext.Unmarshal([]byte(info), c.info); err != nil {
		t.Fatal(err)
	}
	c.socket, _ = New(c.Peer)
	c.connect(false)
	for _, codec := range c.got[0].GetJoin().EnabledPublishCodecs {
		if name, ok := strings.CutPrefix(codec.Mime, "video/"); ok {
			enabled += " " + name
		}
	}
	c.room(dialect.PermissionsChanged{Permissions: lk.Permissions(everything())})
	if !oneConnection {
		c.answer("first")
	}
	c.got = nil
	return c, strings.TrimSpace(enabled)
}

func TestClientsPublishOnlyCodecsThatWorkOnThem(t *testing.T) {
	const all = "VP8 H264 VP9 AV1 H265"
	for info, want := range map[string]string{
		`browser: "Chrome" os: "Linux"`:                        all,
		`browser: "Safari" browser_version: "18.3"`:            "VP8 H264 VP9 H265",
		`browser: "Safari" browser_version: "18.3.1"`:          "VP8 H264 H265",
		`browser: "Safari" browser_version: "26.0"`:            "VP8 H264 H265",
		`browser: "Safari" browser_version: "9.1"`:             "VP8 H264 VP9 H265",
		`browser: "Mobile Safari" browser_version: "18.6"`:     all,
		`browser: "Firefox" os: "Linux"`:                       "VP8 VP9 AV1 H265",
		`browser: "Firefox" os: "Windows"`:                     all,
		`os: "android" device_model: "Xiaomi 2201117TI"`:       "VP8 VP9 AV1 H265",
		`os: "android" device_model: "Xiaomi 2201117TI Ultra"`: all,
	} {
		for _, codec := range []string{"H264", "VP9", "AV1"} {
			c, enabled := joinAs(t, info, false)
			c.say(`add_track {type: VIDEO source: CAMERA simulcast_codecs {codec: %q}}`, strings.ToLower(codec))
			if !strings.Contains(want, codec) {
				codec = "VP8"
			}
			named := c.gets("track_published")[0].GetTrackPublished().Track.Codecs[0].MimeType
			if answered := c.offerCodecs("sendonly H264 AV1 VP9 VP8"); enabled != want || named != "video/"+codec || answered != codec {
				t.Errorf("%s: enabled %q, want %q; named %s and answered %s, want %s", info, enabled, want, named, answered, codec)
			}
		}
	}
}

func TestATrackThatNamesNoCodecGetsVP8(t *testing.T) {
	for offered, want := range map[string]string{"H264 VP9 VP8": "VP8", "H264 VP9": "H264"} {
		c := newClient(t, everything())
		c.say(`add_track {type: VIDEO source: CAMERA}`)
		if got := c.offerCodecs("sendonly " + offered); got != want {
			t.Errorf("%s: got %s", offered, got)
		}
	}
}

func TestSafariGetsTheBackupOfAV1(t *testing.T) {
	for _, oneConnection := range []bool{true, false} {
		c, _ := joinAs(t, `browser: "Safari"`, oneConnection)
		c.room(&dialect.EndpointAdded{Endpoint: other("ana", lk.NewParticipantSID("ana"))})
		config := func(codec string) forward.TrackConfig {
			return forward.TrackConfig{TrackInfo: forward.TrackInfo{ID: "v", Kind: forward.Video, Codec: codec}, ClockRate: 90000}
		}
		c.otherPublishes(c.Node.Media.NewTrack("ana", forward.WithBackup(config("AV1"), config("VP8")), false, func(int) {}))
		var got string
		if oneConnection {
			got = c.offerCodecs("recvonly AV1 VP8")
		} else {
			got = codecsOf(t, c.got[len(c.got)-1].GetOffer().GetSdp())
		}
		if !strings.HasPrefix(got, "VP8") || strings.Contains(got, "AV1") {
			t.Errorf("one connection: %t; the m-line has %s", oneConnection, got)
		}
	}
}

const videoLine = "sendonly VP8 VP9"

// askedForBackup has published VP9, and has been asked for its backup.
func askedForBackup(t *testing.T, codec string) (c *client, sid string) {
	c = newClient(t, everything())
	c.say(`add_track {cid: "main" type: VIDEO source: CAMERA simulcast_codecs {codec: "vp9"} simulcast_codecs {codec: %q}}`, codec)
	sid = c.gets("track_published")[0].GetTrackPublished().Track.Sid
	c.offerCodecs(videoLine)
	p := &c.Client().(*call).publications
	track := p.find(sid)
	track.Backup.Highest, track.Backup.Asked = "m", true // as followBackup does, for which this peer has no packet path
	p.remind(track, firstReminder)
	c.got = nil
	return c, sid
}

func (c *client) addBackup(sid, codec string) {
	c.say(`add_track {cid: "backup" sid: %q simulcast_codecs {codec: %q}}`, sid, codec)
}

// updates describes each subscribed_quality_update since the last call, by the number of enabled layers.
func (c *client) updates() (text string) {
	for _, r := range c.got {
		for _, codec := range r.GetSubscribedQualityUpdate().GetSubscribedCodecs() {
			enabled := 0
			for _, q := range codec.Qualities {
				if q.Enabled {
					enabled++
				}
			}
			text += fmt.Sprint(codec.Codec, " ", enabled, ";")
		}
	}
	c.got = nil
	return text
}

func TestABackupIsRequestedUntilTheClientAddsIt(t *testing.T) {
	const request = "vp9 3;vp8 2;"
	c, sid := askedForBackup(t, "vp8")
	if c.Session.Pass(3 * time.Second); c.updates() != request+request {
		t.Error("the request is not repeated")
	}
	if c.connect(true); c.updates() != request {
		t.Error("a resume does not repeat the request")
	}
	c.answer("second")
	c.addBackup(sid, "vp8")
	c.got = nil
	c.connect(true) // the response was lost
	if r := c.gets("reconnect track_published subscribed_quality_update update room_update speakers_changed offer")[1].GetTrackPublished(); r.Cid != "backup" || r.Track.Sid != sid {
		t.Errorf("got %v", r)
	}
	c.answer("third")
	if got := c.offerCodecs(videoLine, videoLine); got != "VP9, VP8" || c.updates() != request {
		t.Errorf("the answer has %s", got)
	}
	if c.Session.Pass(time.Minute); c.updates() != "" || c.Session.Ended {
		t.Error("the request is repeated after the client has followed it")
	}
	if info := describeTrack(c.Session.Published[sid], c.Session.Published[sid].Metadata(), "", c.Given.Log).info; len(c.Session.Published) != 1 || len(info.Codecs) != 2 || info.Codecs[1].MimeType != "video/VP8" {
		t.Errorf("%d tracks; others see %v", len(c.Session.Published), info)
	}
}

func TestAResumeThatLosesTheAddTrackOfABackup(t *testing.T) {
	for _, test := range []struct {
		codec, steps string
		rejoins      bool
	}{
		{"vp8", "offer", true},
		{"vp8", "", false}, // the client has no backup after all
		{"vp8", "offer add", false},
		{"h264", "offer add", true}, // it has begun to send VP8
	} {
		c, sid := askedForBackup(t, test.codec)
		c.connect(true)
		c.answer("second")
		if strings.Contains(test.steps, "offer") {
			c.offerCodecs(videoLine, "sendonly VP8 H264")
		}
		if strings.Contains(test.steps, "add") {
			c.addBackup(sid, test.codec)
		}
		c.Session.Pass(lostRequestWait)
		if c.Run(); c.Session.Ended != test.rejoins {
			t.Errorf("%+v: the session has ended: %t", test, c.Session.Ended)
		}
	}
}

func TestTheMLineOfABackupNeverCarriesAnotherTrack(t *testing.T) {
	for name, end := range map[string]func(c *client, sid string){
		"unknown sid":     func(c *client, _ string) { c.addBackup("TR_other", "vp8") },
		"another codec":   func(c *client, sid string) { c.addBackup(sid, "av1") },
		"its track stops": func(c *client, sid string) { c.addBackup(sid, "vp8"); c.offerCodecs(videoLine, videoLine) },
		"lost permission": func(c *client, sid string) {
			c.addBackup(sid, "vp8")
			c.offerCodecs(videoLine, videoLine)
			c.room(dialect.PermissionsChanged{})
			c.room(dialect.PermissionsChanged{Permissions: lk.Permissions(everything())})
		},
	} {
		c, sid := askedForBackup(t, "vp8")
		end(c, sid)
		c.offerCodecs("inactive VP9", videoLine)
		if c.say(`add_track {cid: "screen" type: VIDEO source: SCREEN_SHARE}`); len(c.Session.Published) > 0 {
			t.Errorf("%s: the backup is published as a screen", name)
		}
	}
}
