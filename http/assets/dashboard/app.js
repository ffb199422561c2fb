// The dashboard: signs in, and asks for what the chosen part shows.
import { refreshCluster, refreshKey } from "./cluster.js";
import { $, guardClicks, onSubmit } from "./dom.js";
import { linked, note } from "./events.js";
import { refreshGraphs, startGraphs } from "./graphs.js";
import { refreshLocalRecordings } from "./localrecordings.js";
import { refreshPeers, startPeers } from "./peers.js";
import { poll } from "./poll.js";
import { refreshProjects, startProjects } from "./projects.js";
import { watch } from "./rates.js";
import { startRecordings } from "./recordings.js";
import { refreshReports, startReports } from "./reports.js";
import { refreshRooms, startRooms } from "./rooms.js";
import { lastWords, may, signedIn, signIn, signOut, subscribe } from "./session.js";
import { refreshStreams } from "./streams.js";
import { startTabs } from "./tabs.js";
import { join, startTestPeers } from "./testpeers.js";
import { refreshUsage, startUsage } from "./usage.js";

// What each part asks for, and every how many ms. The state of the cluster is seen in all.
const parts = {
  cluster: [[refreshGraphs, 10_000, "graphs-trouble"], [refreshPeers, 5000, "peers-trouble"]],
  rooms: [[refreshRooms, 5000, "rooms-trouble"]],
  recordings: [[refreshLocalRecordings, 10_000, "local-recordings-trouble"], [refreshStreams, 10_000, "streams-trouble"]],
  reports: [[refreshReports, 5000, "reports-trouble"]],
  projects: [[refreshProjects, 10_000, "projects-trouble"]],
  usage: [[refreshUsage, 30_000, "usage-trouble"]],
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
  for (const e of document.querySelectorAll("[data-needs]")) e.hidden = !may[e.dataset.needs];
  for (const e of document.querySelectorAll("#tabs [hidden], option[hidden]")) e.remove(); // they could still be chosen
  $("who").textContent = [may.project && `project ${may.project}`, !may.change && "read-only"].filter(Boolean).join(", ");
  $("verdict").hidden = !may.seeServer;
  $("login").hidden = true;
  $("board").hidden = $("out").hidden = $("link").hidden = false;
  startGraphs();
  startPeers();
  const searched = () => Promise.all(polls.map((p) => p.run()));
  startRooms(join, searched);
  startRecordings(searched);
  startReports();
  startProjects();
  startUsage();
  startTestPeers();
  const cluster = poll(may.seeServer ? refreshCluster : refreshKey, 5000);
  startTabs(choose);
  subscribe({
    state(state) {
      linked(state);
      if (state === "invalid token") cluster.run(); // its 401 signs out
    },
    notification(...what) {
      note(...what);
      if (may.seeServer) cluster.soon();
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
