//go:build e2e

package release

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// life is one installation, from a single server of the last release to a cluster and back.
type life struct {
	*site
	current   string   // the package under test
	first     *machine // it has the recording
	full      *machine // whose disk is full
	links     []links
	recording recording
	keyBase   bool // the operator also sets FJ_SECRET_KEY_BASE
}

// TestLifeOfAServer follows the manual on Debian systems with systemd. The links and the recording of
// the first step must work after every step, at every server. The long form uses the real package and
// the unit's drain timeout, issues more links after every step, and runs again with FJ_SECRET_KEY_BASE.
func TestLifeOfAServer(t *testing.T) {
	if !testkit.Soak() {
		(&life{site: newSite(t), current: debianPackage(t, testkit.Root(t), testkit.Binary(t), "1")}).live()
		return
	}
	for _, keyBase := range []bool{false, true} {
		t.Run(fmt.Sprint("FJ_SECRET_KEY_BASE=", keyBase), func(t *testing.T) {
			(&life{site: newSite(t), current: only(t, "*.deb"), keyBase: keyBase}).live()
		})
	}
}

func (l *life) live() {
	for _, step := range []struct {
		name string
		take func()
	}{
		{"install", l.install},
		{"upgrade", l.upgrade},
		{"harden", l.harden},
		{"grow", l.grow},
		{"rotate", l.rotate},
		{"fill", l.fillDisk},
		{"free", l.freeDisk},
		{"back-up", l.backUp},
		{"restore", l.restore},
		{"remove", func() { l.remove(l.first) }},
		{"go-back", l.goBack},
	} {
		began := time.Now()
		l.t.Logf("==== %s", step.name)
		step.take()
		if testkit.Soak() && step.name != "back-up" { // the restore would lose those
			l.links = append(l.links, l.issue(l.serving[0], "after-"+step.name))
		}
		for _, links := range l.links {
			l.works(links)
		}
		l.downloads(l.recording)
		if l.t.Failed() {
			return
		}
		l.t.Logf("==== %s: everything works, after %s", step.name, time.Since(began).Round(100*time.Millisecond))
	}
	l.endRotation()
}

const (
	restartsPage = "docs/operate/restarts.md"
	secretsPage  = "docs/operate/secrets.md"
	statePage    = "docs/operate/state.md"
)

func (l *life) install() {
	t := l.t
	l.first = l.addMachine("192.0.2.3") // the one that the manual removes
	m := l.first
	l.serve(m)
	m.download(releasedPackage(t))
	m.run("dpkg -i fjord_*.deb")
	m.set(m.labOnly...)
	features := section(t, "docs/start/install.md", "Change the settings")
	m.set(strings.TrimSpace(strings.TrimPrefix(features.steps(3)[1].quoted("env\n")[0], "env")), "FJ_JOIN_KEY="+joinKey)
	if !testkit.Soak() {
		m.set("FJ_DRAIN_TIMEOUT=1s") // so that the upgrade waits for no room
	}
	m.run(testkit.Doc(t, "docs/operate/https.md", "Set the variables yourself", 3)...)
	l.Token = m.settings().Setting(t, "FJ_SERVER_API_TOKEN")
	m.waitReady()
	m.unset("FJ_DRAIN_TIMEOUT")

	l.links = []links{l.issue(m, "weekly")}
	l.recording = l.record(m, l.links[0])
}

func (l *life) upgrade() {
	m := l.first
	before := m.run("sha256sum </proc/$(systemctl show --value -p MainPID fjord)/exe")
	m.download(l.current)
	m.run(testkit.Doc(l.t, "docs/operate/restarts.md", "Upgrade a single server", 3)...)
	m.waitReady()
	if m.run("sha256sum </proc/$(systemctl show --value -p MainPID fjord)/exe") == before {
		l.t.Fatal("the release still runs")
	}
}

// checklist sets the variables that a section of the production checklist names.
func (l *life) checklist(m *machine, heading string) {
	values := map[string]string{
		"FJ_CHECK_ORIGIN": `"app.example.com ` + domain + `"`, "FJ_WEBHOOK_ALLOW": "public", "FJ_DIST_EXPECTED_NODES": "3", "FJ_MAX_FORWARDED_TRACKS": "820",
		"FJ_LIVEKIT_KEYS": "", "FJ_CLUSTER_SECRET": "", // named, but not asked for
	}
	for _, name := range section(l.t, "docs/operate/checklist.md", heading).variables() {
		value, known := values[name]
		if !known {
			l.t.Fatalf("the checklist names %s, for which this test has no value", name)
		}
		if value != "" {
			m.set(name + "=" + value)
		}
	}
}

// passesChecklist runs the checklist's own commands.
func (l *life) passesChecklist() {
	checks := section(l.t, "docs/operate/checklist.md", "Let Fjord check itself").says("must exit with status 0 and print no warning").commands()
	for _, m := range l.serving {
		m.await(`out=$(` + checks[0] + ` 2>&1) && status=0 || status=$?; echo "$out"; [ $status = 0 ] && ! echo "$out" | grep -qi warning`)
	}
	if testkit.Soak() {
		outside := l.Client(l.clients, "FJ_SERVER_API_TOKEN="+l.Token).Type(l.t, checks[1])
		if outside.WaitExit(l.t, time.Minute) != 0 {
			l.t.Fatalf("%s: %s", checks[1], outside.Log())
		}
	}
}

func (l *life) harden() {
	m := l.first
	l.checklist(m, "What Fjord cannot check")
	if l.keyBase {
		m.set("FJ_SECRET_KEY_BASE=" + rand.Text() + rand.Text())
	}
	apply := section(l.t, "docs/start/install.md", "Change the settings").steps(3)[3].commands()
	m.run(apply[0])
	m.await(apply[1])
	l.passesChecklist()
}

func (l *life) grow() {
	readme := section(l.t, "README.md", "Add more servers")
	added := []*machine{l.addMachine("192.0.2.1"), l.addMachine("192.0.2.2")}
	l.checklist(l.first, "A cluster")
	l.first.run(testkit.Doc(l.t, "README.md", "Add more servers", 2)...)
	for _, m := range added {
		m.download(l.current)
		m.run("dpkg -i fjord_*.deb")
		l.first.copySettingsTo(m)
		m.run(readme.sentence("copy that file to them unchanged").commands()...)
	}
	readme.says("Then add their addresses to your DNS name")
	l.serve(append(added, l.first)...)
	l.passesChecklist()
	for _, m := range l.serving {
		m.run("systemctl is-active fjord-epmd")
	}
}

// restartInTurn applies changed settings.
func (l *life) restartInTurn() {
	check := testkit.Doc(l.t, "docs/operate/restarts.md", "Restart or upgrade a cluster", 2)[1]
	restart := section(l.t, restartsPage, "Restart or upgrade a cluster").sentence("after a change of settings").commands()
	for _, m := range l.serving {
		m.run(restart...)
		m.await(check)
	}
}

// rotate stops before the step that ends the earlier links, as the manual says for links that are still needed.
func (l *life) rotate() {
	before := l.first.settings().Setting(l.t, "FJ_CLUSTER_SECRET")
	l.first.run(testkit.Doc(l.t, "docs/operate/secrets.md", "Steps", 2)...)
	if l.first.settings().Setting(l.t, "FJ_CLUSTER_SECRET") == before {
		l.t.Fatal("the secret is the same")
	}
	l.first.copySettingsTo(l.others(l.first)...)
	l.restartInTurn()
	section(l.t, secretsPage, "Steps").steps(3)[3].says("as long as you need an invitation or a stream key from before the rotation")
}

// fillDisk fills the disk of a server that owns a room.
func (l *life) fillDisk() {
	guide := section(l.t, statePage, "A full disk").says("A node that cannot write stays ready").says("It also hands its rooms")
	check := guide.commands()[0]
	const empty = ", 0 rooms,"
	owner := slices.IndexFunc(l.serving, func(m *machine) bool { return !strings.Contains(m.run(check+" | head -n 1"), empty) })
	if owner < 0 {
		l.t.Fatal("no server has a room")
	}
	l.full = l.serving[owner]
	// A smaller file system keeps the filler out of this machine's memory.
	l.full.run("mount -o remount,size=32M /var/lib/fjord", "! cat /dev/zero >/var/lib/fjord/filler")
	l.full.await(check + " 2>&1 | tee /root/check | grep -q 'state file cannot be written' && grep -q '" + empty + "' /root/check || { cat /root/check; false; }")
	if !l.full.api.Ready() {
		l.t.Fatal("the server with a full disk is not ready")
	}
}

func (l *life) freeDisk() {
	section(l.t, statePage, "A full disk").says("It takes rooms again by itself")
	l.full.run("rm /var/lib/fjord/filler", "mount -o remount,size=20G /var/lib/fjord")
	l.full.await(testkit.Doc(l.t, "docs/cluster/failover.md", "What survives when a node stops or fails", 1)[0])
}

func (l *life) backUp() {
	l.serving[0].run(testkit.Doc(l.t, "docs/operate/state.md", "Back up and restore", 1)...)
}

func (l *life) restore() {
	keeper := l.serving[0]
	for _, links := range l.links {
		l.request(keeper, http.MethodDelete, "/room/"+links.room, "", nil)
		_, err := l.follow(keeper, links.invitation)
		l.refused(err, "the invitation to a deleted room", ": 404 ")
	}
	folder := section(l.t, statePage, "Back up and restore").steps(4)[1].quoted("/var/")[0]
	steps := section(l.t, statePage, "Restore a cluster").steps(4)
	together(l.serving, steps[1].says("Stop **all** nodes").commands()[0])
	steps[2].says("On every node, move the `.db` file out of the folder `state`")
	together(l.serving, "mv "+folder+"/*.db /root")
	steps[3].says("copy the backup of any one node into that folder on one node")
	keeper.run("cp fjord-backup.db " + folder)
	keeper.run(steps[3].commands()...)
	steps[4].says("beginning with one that has a backup")
	for _, m := range l.serving {
		m.run(steps[4].commands()[0])
	}
	for _, m := range l.serving {
		m.await(steps[4].commands()[1])
	}
}

func (l *life) remove(m *machine) {
	guide, rest := section(l.t, restartsPage, "Remove a server"), l.others(m)
	guide.says("First delete the server's address records from your DNS name")
	l.serve(rest...)
	l.t.Log(m.run(testkit.Doc(l.t, "docs/operate/restarts.md", "Remove a server", 1)...))
	steps := guide.steps(2)
	m.run(steps[1].says("erase the disk").commands()...)
	m.run("! systemctl is-active fjord", "rm -r /var/lib/fjord/* "+settingsPath)

	var addresses []string
	for _, o := range rest {
		addresses = append(addresses, o.address())
	}
	rest[0].unset(steps[2].variables()...)
	rest[0].set("FJ_CLUSTER_SERVERS="+strings.Join(addresses, ","), fmt.Sprint("FJ_DIST_EXPECTED_NODES=", len(rest)))
	rest[0].copySettingsTo(rest[1:]...)
	for _, o := range rest {
		o.await(fmt.Sprint("fjord check --peers --expect=", len(rest)))
	}
}

func (l *life) goBack() {
	// The server that has got the recording goes, so the recording is copied twice.
	l.remove(l.serving[slices.IndexFunc(l.serving, func(m *machine) bool { return m.run("find /var/lib/fjord -name '*.webm'") != "" })])
	last, guide := l.serving[0], section(l.t, restartsPage, "Go back to one server")
	last.unset(guide.sentence("On the last one, delete").variables()...)
	last.run(guide.commands()...)
	last.waitReady()
}

// endRotation takes the rotation's last step: the earlier links end, and those issued since stay.
func (l *life) endRotation() {
	last, first := l.serving[0], l.links[0]
	later := l.issue(last, "later")
	section(l.t, secretsPage, "Steps").steps(3)[3].says("Unset `_OLD`")
	for _, name := range []string{"FJ_CLUSTER_SECRET_OLD", section(l.t, restartsPage, "Go back to one server").sentence("too, unless").variables()[0]} {
		last.unset(name)
		last.run(testkit.Doc(l.t, "docs/operate/restarts.md", "Restart without waiting", 1)...)
		last.waitReady()
		l.works(later)
	}
	l.downloads(l.recording)
	_, err := l.follow(last, first.invitation)
	l.refused(err, "an invitation from before the rotation", ": 400 ")
	l.refusedKey(last, first.room, first.streamKey, ": 401 ")
	l.passesChecklist()
}
