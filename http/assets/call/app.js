// @ts-check
// The call page: it switches between the lobby and the call, and draws the one that is shown.
import { drawAudio } from "./audio.js";
import { drawChat, resumeChat, startChat } from "./chat.js";
import { startConnectionIndicator } from "./connection.js";
import { drawControls, startControls } from "./controls.js";
import { guardClicks } from "./dom.js";
import { byId, setText } from "./elements.js";
import { explain } from "./errors.js";
import { firstInfo } from "./first.js";
import { FjordError } from "./fjord.js";
import { drawHost, startHost, waitingCount } from "./host.js";
import { dropRole, info, invited, loadInfo, request, roomName } from "./invitation.js";
import { drawLobby, showLeft, startLobby } from "./lobby.js";
import { drawNotices, showHint } from "./notices.js";
import { openPanel, startPanels } from "./panels.js";
import { confirmRemoval, drawParticipants } from "./participants.js";
import { attendees } from "./attendees.js";
import { drawPicker } from "./picker.js";
import { drawRecordings, hasNewRecording, noteJoin, refreshRecordings, startRecordings } from "./recordings.js";
import { call, endReason, watchMeeting } from "./session.js";
import { startShortcuts } from "./shortcuts.js";
import { drawStage } from "./stage.js";
import { startWakeLock } from "./wakelock.js";

const INFO_PERIOD_MS = 3000;

let over = false; // the room has ended, or the invitation has expired

/** @param {"about" | "closed" | "lobby" | "call"} shown */
function show(shown) {
  for (const screen of document.querySelectorAll("main")) screen.hidden = screen.id !== shown;
}

function drawTitle() {
  const name = roomName() || "Call";
  document.title = waitingCount() ? `(${waitingCount()} waiting) ${name}` : name;
  setText(byId("room"), name);
}

function draw() {
  const present = byId("call").hidden ? [] : attendees();
  drawTitle();
  drawLobby();
  drawPicker();
  drawStage(present);
  drawAudio();
  drawParticipants(present);
  drawChat();
  drawControls();
  drawHost(present);
  drawRecordings();
  drawNotices(present);
}

/** Only a page that shows something of the response asks, because a call may have thousands. A join reports failures. */
async function refreshInfo() {
  const inLobby = !byId("lobby").hidden && !over;
  const inCall = call.state.status === "connected" && (info.host || !byId("participants").hidden);
  if (document.hidden || !(inLobby || inCall)) return;

  await loadInfo().catch(({ status }) => {
    over = status === 404 || status === 410;
    if (status === 410) dropRole();
  });
  draw();
}

function joined() {
  over = false;
  noteJoin();
  show("call");
  showHint("");
  draw();
  byId("microphone").focus();
}

function explainLeaving() {
  const reason = endReason();
  showLeft(reason ? explain(reason) : "", hasNewRecording() ? "The recording is listed below." : "");
}

/** A participant who was cut off at the end of the call has missed that reason. */
async function refreshReason() {
  const known = endReason();
  await refreshInfo();

  const isUntouched = call.state.status === "disconnected" && !byId("lobby").hidden;
  if (isUntouched && known && endReason() !== known) explainLeaving();
}

function left() {
  if (byId("call").hidden) return; // the lobby reports a join that failed
  explainLeaving();
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
  openPanel();
  show("lobby");
  draw();
  byId("enter").focus();
  void refreshReason();
  refreshRecordings();
}

async function start() {
  try {
    await firstInfo;
  } catch (error) {
    // A call that cannot be joined must not prompt for a camera.
    byId("closed-reason").textContent = explain(error);
    return show("closed");
  }
  show("lobby");
  startLobby(joined);
  startControls();
  startPanels(draw);
  startChat();
  watchMeeting(resumeChat);
  startConnectionIndicator(draw);
  startShortcuts();
  startHost(draw, confirmRemoval);
  startRecordings();
  startWakeLock();
  byId("show-participants").addEventListener("click", refreshInfo);
  setInterval(refreshInfo, INFO_PERIOD_MS);
  call.on("changed", draw).on("disconnected", left);
  draw();
}

// The bundle's modules cannot be imported, so the console and the browser tests reach them here. outdated.js looks for it too.
Object.assign(window, { fjordPage: { call, request, showHint, FjordError, info: () => info } });

guardClicks();
byId("retry").onclick = () => location.reload();
if (invited) void start();
else show("about");
