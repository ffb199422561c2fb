//go:build e2e

package release

import (
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// boot has systemd run a Debian system in namespaces of its own, as container engines do.
const boot = `set -e
root=$1 group=$2
mount --bind $root $root # systemd wants its root to be one
mount -t proc proc $root/proc
mount --bind $root/proc/sys $root/proc/sys # its units must not change the settings of this machine's kernel
mount -o remount,bind,ro $root/proc/sys
mount -t sysfs sysfs $root/sys
mount -t cgroup2 cgroup2 $root/sys/fs/cgroup
mkdir $root/sys/fs/cgroup/$group
echo 0 >$root/sys/fs/cgroup/$group/cgroup.procs
umount $root/sys/fs/cgroup
mount -t tmpfs tmpfs $root/run
mount -t tmpfs tmpfs $root/tmp
mount -t tmpfs -o mode=755 tmpfs $root/dev
for device in null zero full random urandom tty; do
  touch $root/dev/$device
  mount --bind /dev/$device $root/dev/$device
done
mkdir $root/dev/shm $root/dev/pts
mount -t devpts devpts $root/dev/pts -o newinstance,ptmxmode=0666
ln -s pts/ptmx $root/dev/ptmx
ln -s /proc/self/fd $root/dev/fd
export container=other
exec unshare --cgroup sh -ec 'mount -t cgroup2 cgroup2 $0/sys/fs/cgroup; exec chroot $0 /lib/systemd/systemd --show-status=no' $root
`

// start starts systemd in a control group of its own. Systems that share one delete the groups of each other's units.
func (d *debian) start(t *testing.T) *testkit.Process {
	t.Helper()
	group, mount := "fjord-test-"+rand.Text(), t.TempDir()
	systemd := testkit.Start(t, testkit.Command{
		Name: "systemd", Path: "unshare", Host: d.host,
		Args: []string{"--mount", "--pid", "--fork", "--ipc", "--uts", "--cgroup", "--kill-child", "sh", "-c", boot, "boot", d.root, group},
	})
	t.Cleanup(func() {
		if !systemd.Exited() {
			systemd.Kill(t)
		}
		const remove = `mount -t cgroup2 cgroup2 "$0"; [ ! -d "$0/$1" ] || find "$0/$1" -type d -delete`
		testkit.Within(t, time.Second, "the system's control groups are deleted", func() bool {
			return exec.Command("unshare", "--mount", "--cgroup", "sh", "-ec", remove, mount, group).Run() == nil
		})
	})
	return systemd
}

// trial is what an operator does. Each line that it prints is a fact and its value.
const trial = `
active() { echo "$1 $(systemctl is-active fjord)/$(systemctl is-active fjord-epmd)"; }
until fjord check >/dev/null 2>&1; do sleep 0.1; done
active started:
setpriv --reuid=fjord --regid=fjord --clear-groups sh -c 'umask 027; cd /var/lib/fjord/fishjam_resources; mkdir -p raw_recordings/new && printf later >raw_recordings/new/file && ln raw_recordings/new/file meeting_files/out/later'
echo "a web server reads: $(setpriv --reuid=nobody --regid=fjord-media --clear-groups sh -c 'cd /var/lib/fjord/fishjam_resources; cat meeting_files/out/earlier meeting_files/out/later state/*.db /etc/fjord/fjord.env 2>/dev/null')"
echo "writable kernel settings: $(for setting in net/core/rmem_max net/core/wmem_max kernel/pid_max; do /usr/bin/test -w /proc/sys/$setting && echo $setting; done | wc -l)"
room=$(curl -s -X POST -H "authorization: Bearer k7Qz9mP2x4Lw8RtB" http://localhost:8080/room | grep -o '"id":"[^"]*"' | tail -n 1 | cut -d '"' -f 4)
timeout 20 systemctl restart fjord
echo "its room after a restart: $(curl -s -o /dev/null -w '%{http_code}' -H "authorization: Bearer k7Qz9mP2x4Lw8RtB" http://localhost:8080/room/$room)"
echo FJ_RESTART_IN_PLACE=false >>/etc/fjord/fjord.env
systemctl restart fjord
until fjord check >/dev/null 2>&1; do sleep 0.1; done
systemctl --no-block stop fjord
until [ "$(curl -s -o /dev/null -w '%{http_code}' http://localhost:8080/readyz)" = 503 ]; do sleep 0.1; done
active "stopped with a room:"
curl -s -X DELETE -H "authorization: Bearer k7Qz9mP2x4Lw8RtB" http://localhost:8080/room/$room
while [ "$(systemctl is-active fjord)" = deactivating ]; do sleep 0.1; done
active "its room has ended:"
echo "result: $(systemctl show --value -p Result fjord), $(systemctl show --value -p NRestarts fjord) restarts"
echo "names: $(fjord names | head -n 1)"
systemctl start fjord
until fjord check >/dev/null 2>&1; do sleep 0.1; done
systemctl kill --signal=KILL fjord
until [ "$(systemctl show --value -p NRestarts fjord)" = 1 ] && fjord check >/dev/null 2>&1; do sleep 0.1; done
while [ "$(systemctl is-active fjord)" = activating ]; do sleep 0.1; done # the unit notices the open port a moment later
active "after a crash:"
echo "when a child runs out of memory: $(systemctl show --value -p OOMPolicy fjord)"
echo end
systemctl --no-block exit
`

// TestUnits boots a Debian system with the package: a single server restarts at once with its room, one that cannot
// keep it lets its calls end and stays down, one that has crashed comes back, and EPMD outlives them.
func TestUnits(t *testing.T) {
	d := newDebian(t)
	command(t, "", "cp", only(t, "*.deb"), filepath.Join(d.root, "fjord.deb"))
	d.run(t, "dpkg -i /fjord.deb && systemctl enable fjord 2>&1 && systemctl set-default multi-user.target 2>&1")
	for name, text := range map[string]string{
		"etc/fjord/fjord.env": "FJ_SERVER_API_TOKEN=k7Qz9mP2x4Lw8RtB\nFJ_DIST_ENABLED=true\nFJ_DIST_NODE_NAME=f1@localhost\nFJ_DIST_COOKIE=w3Xn8rT5c6Vb2JyH\n",
		"trial.sh":            trial,
		"etc/systemd/system/trial.service": "[Unit]\nAfter=fjord.service\n[Service]\nType=oneshot\nExecStart=/bin/sh /trial.sh\nStandardOutput=file:/trial.log\nStandardError=file:/trial.log\n" +
			"[Install]\nWantedBy=multi-user.target\n",
	} {
		if err := os.WriteFile(filepath.Join(d.root, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	d.run(t, "systemctl enable trial 2>&1")
	// An earlier release has left the file of an egress, and a folder that only the service can open.
	d.run(t, `mkdir -m 755 /var/lib/fjord && cd /var/lib/fjord && umask 027 && mkdir -p fishjam_resources/meeting_files/out &&
		printf 'earlier ' >fishjam_resources/meeting_files/out/earlier && chmod 700 fishjam_resources && chown -R fjord: .`)
	system := d.start(t)
	const want = `started: active/active
a web server reads: earlier later
writable kernel settings: 0
its room after a restart: 200
stopped with a room: deactivating/active
its room has ended: inactive/active
result: success, 0 restarts
names: epmd: up and running on port 4369 with data:
after a crash: active/active
when a child runs out of memory: continue
end
`
	var log string
	testkit.Within(t, 40*time.Second, "the trial ends", func() bool {
		text, _ := os.ReadFile(filepath.Join(d.root, "trial.log")) // it is about to be written
		log = string(text)
		return strings.HasSuffix(log, "end\n") || system.Exited()
	})
	if log != want {
		t.Errorf("%s\nwant\n%s", log, want)
	}
}
