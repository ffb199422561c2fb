// The dashboard: signs in, and asks for what the chosen part shows.
import { refreshCluster } from "./cluster.js";
import { $, guardClicks, onSubmit } from "./dom.js";
import { linked, note } from "./events.js";
import { refreshGraphs, startGraphs } from "./graphs.js";
import { refreshLocalRecordings } from "./localrecordings.js";
import { startNodes } from "./nodes.js";
import { refreshPeers, startPeers } from "./peers.js";
import { poll } from "./poll.js";
import { watch } from "./rates.js";
import { refreshRecordings } from "./recordings.js";
import { refreshReports, startReports } from "./reports.js";
import { refreshRooms, startRooms } from "./rooms.js";
import { lastWords, signedIn, signIn, signOut, subscribe } from "./session.js";
import { startTabs } from "./tabs.js";
import { join, startTestPeers } from "./testpeers.js";

// What each part asks for, and every how many ms. The state of the cluster is seen in all.
const parts = {
  cluster: [[refreshGraphs, 10_000, "graphs-trouble"], [refreshPeers, 5000, "peers-trouble"]],
  rooms: [[refreshRooms, 5000, "rooms-trouble"], [refreshRecordings, 10_000, "recordings-trouble"], [refreshLocalRecordings, 10_000, "local-recordings-trouble"]],
  reports: [[refreshReports, 5000, "reports-trouble"]],
};

let polls = []; // those of the part that is seen

// tolerant has a part say that it cannot be shown. A silent node is told of above all parts.
const tolerant = (refresh, trouble) => async () => {
  let said = "";
  const least = await refresh().catch((e) => {
    if (!e.silent && !e.status) throw e; // a fault of this page
    if (e.status) said = `This list may be out of date. ${e.message}`;
  });
  $(trouble).textContent = said;
  return least;
};

function choose(part) {
  for (const p of polls) p.stop();
  if (part !== "rooms") watch([]);
  polls = (parts[part] ?? []).map(([refresh, period, trouble]) => poll(tolerant(refresh, trouble), period));
}

function open() {
  $("login").hidden = true;
  $("board").hidden = $("out").hidden = $("link").hidden = false;
  startNodes();
  startGraphs();
  startPeers();
  startRooms(join, () => Promise.all(polls.map((p) => p.run())));
  startReports();
  startTestPeers();
  const cluster = poll(refreshCluster, 5000);
  startTabs(choose);
  subscribe({
    state: linked,
    notification(...what) {
      note(...what);
      cluster.soon();
      if (!$("part-rooms").hidden) polls[0].soon();
    },
  });
}

guardClicks();
onSubmit($("login"), async () => {
  $("fault").textContent = "";
  await signIn($("token").value).then(open, (e) => ($("fault").textContent = e.message));
});
$("out").onclick = () => signOut();
$("message-close").onclick = () => ($("message").hidden = true);
$("fault").textContent = lastWords();
$("loading").hidden = true;
$("login").hidden = false;
if (signedIn()) open();
else $("token").focus();
