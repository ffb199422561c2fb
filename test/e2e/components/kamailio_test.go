//go:build e2e

package components

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

func writeConfig(t *testing.T, folder string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// startKamailio runs Debian's kamailio.cfg, unchanged, with WITH_AUTH: it authenticates, and checks
// that From names the account. The accounts are "room" and "123". It returns the address, which
// takes TLS if there is a certificate, and else UDP and TCP.
func startKamailio(t *testing.T, certificate, key string) string {
	t.Helper()
	root, folder, database := testkit.NeedInstalled(t, "tools/kamailio"), t.TempDir(), t.TempDir()
	stock := func(name string) string {
		text, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	address := fmt.Sprintf("127.0.0.1:%d", testkit.FreePorts(t, 1)[0])
	sockets, secure := []string{"-l", "udp:" + address, "-l", "tcp:" + address}, ""
	if certificate != "" {
		modules, _ := filepath.Glob(filepath.Join(testkit.NeedInstalled(t, "tools/kamailio-tls-modules"), "usr/lib/*/kamailio/modules/tls.so"))
		sockets = []string{"-l", "tls:" + address}
		secure = fmt.Sprintf("enable_tls=yes\nloadmodule %q\nmodparam(\"tls\", \"certificate\", %q)\nmodparam(\"tls\", \"private_key\", %q)\n"+
			"modparam(\"tls\", \"tls_method\", \"TLSv1.2+\")\n", strings.Join(modules, ""), certificate, key)
	}
	writeConfig(t, folder, map[string]string{
		"kamailio.cfg": stock("etc/kamailio/kamailio.cfg"),
		"kamailio-local.cfg": secure + fmt.Sprintf("#!define WITH_AUTH\n#!define DBURL \"text://%s\"\nloadmodule \"db_text.so\"\n"+
			"auto_aliases=no\ndns=no\nrev_dns=no\ntcp_children=1\n", database),
	})
	writeConfig(t, database, map[string]string{
		"version":    stock("usr/share/kamailio/dbtext/kamailio/version"),
		"subscriber": "id(int,auto) username(string) domain(string) password(string)\n1:room:127.0.0.1:secret\n2:123:127.0.0.1:secret\n",
	})
	libraries, _ := filepath.Glob(filepath.Join(root, "usr/lib/*/kamailio"))
	if len(libraries) != 1 {
		t.Fatalf("Kamailio's libraries: %q", libraries)
	}
	testkit.Start(t, testkit.Command{
		Name: "kamailio", Path: filepath.Join(root, "usr/sbin/kamailio"), Dir: folder, Env: []string{"LD_LIBRARY_PATH=" + libraries[0]},
		Args: append([]string{"-DD", "-E", "-f", filepath.Join(folder, "kamailio.cfg"), "-L", filepath.Join(libraries[0], "modules"), "-w", folder, "-Y", "."}, sockets...),
	})
	testkit.Within(t, limit, "Kamailio listens", func() bool { return testkit.PortOpen(nil, address) })
	return address
}

// softphone is a baresip that answers, plays a file, and stores what it decodes. The kernel chooses
// its SIP ports: given one, baresip also takes the next, which may belong to another test.
const softphone = `sip_listen 127.0.0.1:0
audio_player aubridge,nowhere
audio_source aufile,speech.wav
rtp_ports %d-%d
cons_listen %s
module_path /usr/lib/baresip/modules
module cons.so
module g711.so
module aubridge.so
module aufile.so
module sndfile.so
module_app account.so
module_app menu.so
`

// softphoneHears waits until the softphone has decoded a new second of the room's tone.
func softphoneHears(t *testing.T, folder string) {
	t.Helper()
	decoded := func() []byte {
		names, _ := filepath.Glob(filepath.Join(folder, "dump-*-dec.wav"))
		if len(names) == 0 {
			return nil
		}
		data, _ := os.ReadFile(names[len(names)-1])
		return data[:len(data)&^1]
	}
	before, pcm := len(decoded()), make([]int16, telephone.Rate)
	testkit.Within(t, limit, "the phone hears the room", func() bool {
		data := decoded()
		if len(data) < before+2*len(pcm) {
			return false
		}
		_, err := binary.Decode(data[len(data)-2*len(pcm):], binary.LittleEndian, pcm)
		return err == nil && telephone.Share(pcm, 1000) > 0.8
	})
}

// TestSoftphone calls a real phone through Kamailio, which stays in the call. The phone gets DTMF,
// holds, resumes and hangs up.
func TestSoftphone(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "baresip", "ffmpeg")
	for _, transport := range []string{"udp", "tcp"} {
		t.Run(transport, func(t *testing.T) {
			address, folder, media := startKamailio(t, "", ""), t.TempDir(), rtpPorts()
			console := fmt.Sprintf("127.0.0.1:%d", testkit.FreePorts(t, 1)[0])
			writeConfig(t, folder, map[string]string{
				"config":   fmt.Sprintf(softphone, media, media+10, console),
				"accounts": "<sip:123@" + address + ">;auth_user=123;auth_pass=secret;answermode=auto;regint=600;audio_codecs=PCMA\n",
				"contacts": "",
			})
			testkit.EncodeClip(t, "-f", "lavfi", "-i", "sine=frequency=600:sample_rate=8000:duration=600", "-bitexact", filepath.Join(folder, "speech.wav"))
			handset := testkit.Start(t, testkit.Command{Name: "phone", Path: "baresip", Dir: folder, Args: []string{"-f", folder, "-v", "-s"}})
			handset.WaitLog(t, limit, "1 binding")
			keys, err := net.Dial("udp", console)
			if err != nil {
				t.Fatal(err)
			}
			defer keys.Close()

			n := startPhones(t)
			room := n.roomWithTone("")
			options := registrar(address, "wrong")
			options["transport"], options["register"] = transport, false
			n.callEnds(n.dial(room, options), "rejected")

			options = registrar(address, "secret")
			options["transport"], options["callerId"] = transport, "+49 30 1234"
			call, ear := n.dial(room, options), n.ear(room)
			n.hears(ear, call, 600)
			softphoneHears(t, folder)
			handset.WaitLog(t, limit, `P-Asserted-Identity: <sip:\+49301234@`)
			n.do(http.MethodPost, call.path("dtmf"), `{"digits":"5#"}`, http.StatusNoContent)
			handset.WaitLog(t, limit, "event: '#'")

			fmt.Fprintln(keys, "/hold")
			handset.WaitLog(t, limit, "a=recvonly")
			n.do(http.MethodPost, call.path("dtmf"), `{"digits":"1"}`, http.StatusConflict)
			testkit.Within(t, limit, "the phone has completed its re-INVITE", func() bool { return strings.Contains(handset.Log(), "ACK sip:room@") })
			fmt.Fprintln(keys, "/resume")
			testkit.Within(t, limit, "the phone has resumed", func() bool {
				status, _, _ := n.Do(http.MethodPost, call.path("dtmf"), `{"digits":"7"}`)
				return status == http.StatusNoContent
			})
			handset.WaitLog(t, limit, "event: '7'") // baresip stores no audio after a hold
			ear.forget()
			n.hears(ear, call, 600)

			fmt.Fprintln(keys, "/hangup")
			n.callEnds(call, "remote_hangup")
			if strings.Contains(n.Log(), "crashed") {
				t.Error("the component crashed")
			}
		})
	}
}
