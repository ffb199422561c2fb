// @ts-check
// The call page: it switches between the lobby and the call, and draws the one that is shown.
import { drawAudio } from "./audio.js";
import { drawChat, resumeChat, startChat } from "./chat.js";
import { startConnectionIndicator } from "./connection.js";
import { drawControls, startControls } from "./controls.js";
import { guardClicks } from "./dom.js";
import { byId, setText } from "./elements.js";
import { explain } from "./errors.js";
import { drawHost, startHost, waitingCount } from "./host.js";
import { invited, loadInfo, resumeExpired, roomName } from "./invitation.js";
import { drawLobby, refreshLobby, setLobbyMessage, startLobby } from "./lobby.js";
import { drawNotices, showHint } from "./notices.js";
import { openPanel, startPanels } from "./panels.js";
import { confirmRemoval, drawParticipants } from "./participants.js";
import { attendees } from "./attendees.js";
import { drawPicker } from "./picker.js";
import { drawRecordings, hasNewRecording, refreshRecordings, startRecordings } from "./recordings.js";
import { call, endReason } from "./session.js";
import { startShortcuts } from "./shortcuts.js";
import { drawStage } from "./stage.js";
import { startWakeLock } from "./wakelock.js";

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

function joined() {
  show("call");
  showHint("");
  resumeChat();
  draw();
  byId("microphone").focus();
}

function left() {
  if (byId("call").hidden) return; // the lobby reports a join that failed
  const reason = endReason();
  setLobbyMessage((reason ? explain(reason) : "You have left the call.") + (hasNewRecording() ? " The recording is listed below." : ""), false);
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
  openPanel();
  show("lobby");
  draw();
  byId("enter").focus();
  void refreshLobby();
  refreshRecordings();
}

async function start() {
  try {
    await loadInfo().catch(resumeExpired);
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
  startConnectionIndicator(draw);
  startShortcuts();
  startHost(drawTitle, confirmRemoval);
  startRecordings();
  startWakeLock();
  call.on("changed", draw).on("disconnected", left);
  draw();
}

guardClicks();
window.onhashchange = () => location.reload();
if (invited) void start();
else show("about");
