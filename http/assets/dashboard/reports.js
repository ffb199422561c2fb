// Call reports: the rooms that had calls, and the calls of one of them.
import { $, el } from "./dom.js";
import { clock, count, dateTime, delay, figure, share, short } from "./format.js";
import { learnName, nameOf } from "./roomnames.js";
import { troubleOf } from "./reportsentence.js";
import { find, nothingFound } from "./search.js";
import { request } from "./session.js";
import { action, fill, guarded, mark, peerName, qualityMark, showMissing, unfold } from "./view.js";

const listed = 20; // rooms; the search finds the others
let chosen; // room id
let limits; // with which the node has judged the report

const unknown = () => el("span", { className: "dim" }, "unknown");
const known = (value, show) => (value === null ? unknown() : show(value));
const seconds = (ms) => `${figure(ms / 1000)} s`;
const lines = (first, second) => el("div", {}, first, el("div", { className: "dim" }, second));
const loss = (value) => judged(value, "loss", share(value));
const part = (ms, playedMs) => lines(seconds(ms), loss(ms / playedMs));
const roundTrip = (ms) => judged(ms / 1000, "roundTrip", delay(ms / 1000));
const firstMedia = (ms, connectMs) => judged(connectMs / 1000, "silence", delay(ms / 1000)); // a muted track delays it too

// judged marks a figure by the limits with which the node judges its peers.
function judged(value, kind, text) {
  const { fair, bad } = limits?.[kind] ?? {};
  if (value >= bad) return mark("bad", `${text}, bad`);
  return value >= fair ? mark("warn", `${text}, fair`) : text;
}

const columns = [
  ["Participant", participant],
  ["Quality", (p) => known(p.rating?.quality ?? null, qualityMark)],
  ["Joins and leaves", (p) => el("div", {}, ...p.connections.slice(0, 3).map(stay), more(p))],
  ["First media", (p) => known(p.quality.timeToFirstMediaMs, (ms) => firstMedia(ms, p.quality.connectMs ?? ms))],
  ["Transport", (p) => known(p.quality.transport, (name) => name.toUpperCase())],
  ["Uplink loss", (p) => known(p.quality.uplink, (link) => loss(link.loss))],
  ["Downlink loss", (p) => known(p.quality.downlink, (link) => loss(link.loss))],
  ["RTT", (p) => known(p.quality.roundTrip, (rtt) => lines(roundTrip(rtt.meanMs), `max ${delay(rtt.maxMs / 1000)}`))],
  ["Concealed audio", (p) => known(p.quality.audio, (audio) => part(audio.concealedMs, audio.playedMs))],
  ["Frozen video", (p) => known(p.quality.video, (video) => part(video.frozenMs, video.playedMs))],
];

// participant shows what the backend has set before what the client calls itself.
function participant({ identity, attributes, clientName, quality, connections: [{ peerId }] }) {
  const given = givenName(attributes);
  const name = given || identity || clientName;
  return el("div", { title: quality.userAgent ?? "" },
    name && peerName(name, Boolean(given || identity)),
    el("div", { className: "id dim", title: peerId }, el("bdi", {}, (given && identity) || short(peerId))));
}

const givenName = (attributes) => typeof attributes?.name === "string" && attributes.name.slice(0, 100);

function troubleItem({ identity, attributes, clientName, quality, rating, connections: [{ peerId }] }) {
  const sentence = troubleOf(quality, rating, limits?.loss.fair);
  const verified = givenName(attributes) || identity;
  return sentence ? [el("li", {}, peerName(verified || clientName || short(peerId), Boolean(verified)), sentence)] : [];
}

function stay({ joinedAt, leftAt, reason, node }) {
  const usual = ["left", "moved_out", "removed", "room_ended"].includes(reason);
  return el("div", { title: node }, `${clock(joinedAt, true)} to ${leftAt ? clock(leftAt, true) : "now"} `,
    leftAt ? mark(usual ? "dim" : "warn", reason.replaceAll("_", " ")) : mark("good", "connected"));
}

const more = ({ connections }) =>
  connections.length > 3 ? unfold(`stays ${connections[0].id}`, `${connections.length - 3} more`, ...connections.slice(3).map(stay)) : "";

function callSection({ startedAt, endedAt, participants }) {
  const title = `${dateTime(startedAt)} to ${endedAt ? clock(endedAt, true) : "now"}, ${count(participants.length, "participant")}`;
  const worst = ["bad", "fair"].find((quality) => participants.some(({ rating }) => rating?.quality === quality));
  const troubles = participants.flatMap(troubleItem);
  const row = (p) => el("tr", {}, ...columns.map(([, content]) => el("td", {}, content(p))));
  return el("section", {},
    el("h4", {}, title, " ", worst && qualityMark(worst)),
    troubles.length ? el("ul", {}, ...troubles) : "",
    el("div", { className: "scroll", tabIndex: 0, role: "group", ariaLabel: title },
      el("table", {},
        el("thead", {}, el("tr", {}, ...columns.map(([heading]) => el("th", { scope: "col" }, heading)))),
        el("tbody", {}, ...participants.map(row)))));
}

function roomItem({ roomId, roomName, endedAt, quality }) {
  learnName(roomId, roomName);
  const button = action(`report ${roomId}`, nameOf(roomId), () => guarded(() => choose(roomId)), "id small");
  button.ariaPressed = String(roomId === chosen);
  const when = endedAt ? el("span", { className: "dim" }, `until ${dateTime(endedAt)}`) : mark("good", "in a call");
  const poor = { fair: mark("warn", "a fair connection"), bad: mark("bad", "a bad connection") }[quality];
  return el("li", {}, button, " ", when, " ", poor);
}

async function choose(roomId) {
  chosen = roomId;
  await refreshReports();
  if (roomId !== chosen) return;
  $("report-title").focus({ preventScroll: true });
  $("report-title").scrollIntoView();
}

function closeReport() {
  chosen = undefined;
  $("report-title").hidden = true;
  fill($("report"), []);
}

function showRooms({ rooms, more, missingNodes, evictedUntil }) {
  const none = nothingFound($("reports-search"), missingNodes, "No recent calls. A room is listed as soon as someone joins it.");
  const evicted = evictedUntil && `Some reports up to ${dateTime(evictedUntil)} were evicted. To keep more, raise FJ_REPORT_MEMORY.`;
  fill($("reports-rooms"), rooms.map(roomItem));
  $("reports-note").textContent = more ? "Search to find older rooms." : rooms.length ? "" : none;
  showMissing("reports-gaps", "Reports", missingNodes, evicted);
}

export async function refreshReports() {
  const list = await find($("reports-search"), (search) => request("GET", `/report?limit=${listed}&search=${encodeURIComponent(search)}`), ({ rooms }) => !rooms.length);
  if (!list) return; // a later request is under way

  chosen ??= list.rooms[0]?.roomId;
  const roomId = chosen;
  showRooms(list);
  if (roomId === undefined) return;

  const report = await request("GET", `/room/${encodeURIComponent(roomId)}/report`);
  if (roomId !== chosen) return;
  limits = report.qualityLimits;
  $("report-title").hidden = false;
  $("report-title").textContent = `Calls in ${nameOf(roomId)}`;
  fill($("report"), report.calls.length ? report.calls.map(callSection) : [el("p", { className: "dim" }, "Its calls have expired, or are on a missing node. Choose another room.")]);
}

export function startReports() {
  $("reports-search").oninput = () => {
    closeReport();
    return guarded(refreshReports);
  };
}
