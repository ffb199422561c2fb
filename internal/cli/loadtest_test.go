package cli

import (
	"encoding/json"
	"encoding/xml"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/cli/loadtest"
)

// TestLoadtest: a meeting at a real server, as a table with advice, as JSON and as a
// picture.
func TestLoadtest(t *testing.T) {
	s := startServer(t, map[string]string{"FJ_WEBRTC_USED": "true", "FJ_WEBRTC_TURN_IP": "127.0.0.1", "FJ_WEBRTC_TURN_LISTEN_IP": "127.0.0.1"})
	at := net.JoinHostPort("127.0.0.1", strconv.Itoa(s.cfg.Port))
	l := toolLab{env: map[string]string{"FJ_SERVER_API_TOKEN": string(s.cfg.ServerAPIToken)}}
	plot := filepath.Join(t.TempDir(), "load.svg")
	status, stdout, stderr := l.fjord("loadtest", "--meeting", "--people=2,3", "--time=1", "--video=300", "--json", "--plot="+plot, at)
	var steps []loadtest.Step
	if err := json.Unmarshal([]byte(stdout), &steps); err != nil || status != exitOK || len(steps) != 2 {
		t.Fatalf("status %d, %v\n%s\n%s", status, err, stdout, stderr)
	}
	for i, people := range []int{2, 3} {
		step := steps[i]
		// Each camera sends 30 frames of two packets, and 50 packets of sound.
		want := float64(people * (people - 1) * 110)
		if step.People != people || step.Packets < want/2 || step.Packets > want*1.5 || step.Delay.P50 <= 0 || step.Server == nil || step.Server.Cores <= 0 {
			t.Errorf("%+v, not about %.0f packets", step, want)
		}
		if got := step.Feedback.String(); got != "with publishers: nack, rtx, transport-cc; with subscribers: nack, rtx, transport-cc" || step.RTCP == 0 {
			t.Errorf("%.0f RTCP packets per second, and feedback %s", step.RTCP, got)
		}
	}
	picture, err := os.ReadFile(plot)
	if err != nil {
		t.Fatal(err)
	}
	for d := xml.NewDecoder(strings.NewReader(string(picture))); ; {
		if _, err := d.Token(); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatalf("%v\n%s", err, picture)
		}
	}
	if !strings.Contains(stderr, "people packets/s") {
		t.Error("no table", stderr)
	}
}

func TestLoadtestFlagsOverrideTheLoadOfBrowsers(t *testing.T) {
	for name, c := range map[string]struct {
		args loadArgs
		want loadtest.Load
	}{
		"default":           {want: loadtest.Load{Simulcast: true, Feedback: true, Loss: 0.01, LossyOneIn: 10}},
		"--loss=0":          {args: loadArgs{lossGiven: true}, want: loadtest.Load{Simulcast: true, Feedback: true}},
		"--simulcast=false": {args: loadArgs{simulcastGiven: true}, want: loadtest.Load{Feedback: true, Loss: 0.01, LossyOneIn: 10}},
		"--plain":           {args: loadArgs{plain: true}},
	} {
		if got := c.args.chosenLoad(); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// TestLoadtestWords: what is mistyped gets an answer that helps.
func TestLoadtestWords(t *testing.T) {
	for _, c := range []struct {
		args []string
		want string
	}{
		{nil, "the server's URL is missing"},
		{[]string{"--people=many", "x:1"}, `"many" for flag -people: want numbers of viewers`},
		{[]string{"--loss=200%", "x:1"}, `"200%" for flag -loss: want a percentage`},
		{[]string{"--loss=NaN", "x:1"}, `want a percentage`},
		{[]string{"--simulcast", "false", "x:1"}, `--simulcast=false`},
		{[]string{"--fps=0", "x:1"}, `"0" for flag -fps: want a whole number from 1 to 120`},
		{[]string{"--rooms=0", "x:1"}, `"0" for flag -rooms: want a whole number of at least 1`},
		{[]string{"--time=soon", "x:1"}, `"soon" for flag -time: want a time`},
		{[]string{"a:1", "b:1"}, `unexpected argument "b:1"`},
		{[]string{"--plot", "--json", "a:1"}, "the file is missing; write --plot=load.svg"},
	} {
		status, _, stderr := (&toolLab{}).fjord(append([]string{"loadtest"}, c.args...)...)
		if status != exitUsage || !strings.Contains(stderr, c.want) {
			t.Errorf("%q: status %d, %s", c.args, status, stderr)
		}
	}
	var args loadArgs
	err := errors.Join(args.people("20, 80;200"), args.loss("2.5"), args.time("30"))
	if err != nil || len(args.load.People) != 3 || args.load.Loss != 0.025 || args.load.Window.Seconds() != 30 {
		t.Errorf("%+v, %v", args, err)
	}
}

func TestLoadtestChecksItsFlagsBeforeItConnects(t *testing.T) {
	plot := filepath.Join(t.TempDir(), "missing", "load.svg")
	status, _, stderr := (&toolLab{}).fjord("loadtest", "--meeting", "--publishers=2", "--plot="+plot, "127.0.0.1:1")
	if status != exitFailure || !strings.Contains(stderr, "--publishers is ignored") || !strings.Contains(stderr, "the folder of --plot") {
		t.Errorf("status %d, %s", status, stderr)
	}
}
