// @ts-check
// The call page: it switches between the lobby and the call, and draws the one that is shown.
import { drawTitle, startAppearance } from "./appearance.js";
import { drawAudio } from "./audio.js";
import { drawCaptions, startCaptions } from "./captions.js";
import { drawChat, hasUnsentMessage, resumeChat, startChat } from "./chat.js";
import { startConnectionIndicator } from "./connection.js";
import { drawControls, hintAtMute, startControls } from "./controls.js";
import { guardClicks } from "./dom.js";
import { byId } from "./elements.js";
import { explain } from "./errors.js";
import { firstInfo } from "./first.js";
import { FjordError } from "./fjord.js";
import { obeySite, tellSite } from "./frame.js";
import { drawHost, startHost, waitingCount } from "./host.js";
import { dropRole, info, invited, loadInfo, request } from "./invitation.js";
import { startLanguageMenu } from "./languagemenu.js";
import { drawLobby, giveUpJoining, refreshOffer, showLeft, startLobby } from "./lobby.js";
import { followMeeting } from "./meeting.js";
import { drawNotices, showHint } from "./notices.js";
import { openPanel, startPanels } from "./panels.js";
import { confirmRemoval, drawParticipants } from "./participants.js";
import { attendees } from "./attendees.js";
import { drawPicker } from "./picker.js";
import { drawRecordings, hasNewRecording, noteJoin, refreshRecordings, startRecordings } from "./recordings.js";
import { call, endReason, leave, watchMeeting } from "./session.js";
import { startShortcuts } from "./shortcuts.js";
import { drawStage } from "./stage.js";
import { sentences, t } from "./texts.js";
import { abandonVisit, endRefusedVisits, hasLeft } from "./visit.js";
import { startWakeLock } from "./wakelock.js";

const INFO_PERIOD_MS = 3000;

let over = false; // the room has ended, or the invitation has expired
let hasUnsent = false; // the guest has left before the server confirmed a message

/** @param {{status?: number}} error of /call/info */
const refusesLink = ({ status }) => status === 404 || status === 410;

/** @param {"about" | "closed" | "lobby" | "call"} shown */
function show(shown) {
  for (const screen of document.querySelectorAll("main")) screen.hidden = screen.id !== shown;
}

function draw() {
  const present = byId("call").hidden ? [] : attendees();
  followMeeting();
  drawTitle(waitingCount());
  drawLobby();
  drawPicker();
  drawStage(present);
  drawAudio();
  drawParticipants(present);
  drawChat();
  drawCaptions(present);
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

  await loadInfo().catch((error) => {
    over = refusesLink(error);
    if (error.status === 410) dropRole();
    if (over && call.state.status === "disconnected") endRefusedVisits();
  });
  draw();
  await refreshOffer();
}

function joined(onlyListens = false) {
  over = hasUnsent = false;
  noteJoin();
  show("call");
  showHint("");
  if (!onlyListens) hintAtMute();
  draw();
  byId(call.hidden ? "hand" : "microphone").focus();
  tellSite("joined");
}

function leaveCall() {
  hasUnsent = hasUnsentMessage();
  leave();
}

/** A site may only hide the frame, so the devices stop too. */
function leaveForSite() {
  if (byId("call").hidden) {
    giveUpJoining();
    abandonVisit();
    void hasLeft().then(() => tellSite("left", { reason: "left" }));
  } else leaveCall();

  for (const device of [call.camera, call.microphone]) device.stop();
}

function hasEnded() {
  const { code, reason } = endReason() ?? {};
  return code === "room-ended" || reason === "meeting-ended" || reason === "meeting-over";
}

function explainLeaving() {
  const reason = endReason();
  showLeft(reason ? explain(reason) : "", sentences(hasUnsent && t("leftUnsent"), hasNewRecording() && t("recordingListed")));
}

/** A site may remove the frame at the first message, which would cancel the request that gives up the pass. */
async function tellLeaving() {
  const [ended, reason] = [hasEnded(), endReason()];
  await hasLeft();

  if (ended) tellSite("ended");
  tellSite("left", { reason: ended ? "ended" : reason ? (reason.code ?? "unreachable") : "left" });
}

/** A participant who was cut off at the end of the call has missed that reason. */
async function refreshReason() {
  const [known, wasEnded] = [endReason(), hasEnded()];
  await refreshInfo();

  const isUntouched = call.state.status === "disconnected" && !byId("lobby").hidden;
  if (!isUntouched || !known || wasEnded || !hasEnded()) return;
  explainLeaving();
  tellSite("ended");
}

function left() {
  if (byId("call").hidden) return; // the lobby reports a join that failed
  explainLeaving();
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
  openPanel();
  show("lobby");
  draw();
  byId("enter").focus();
  void tellLeaving();
  void refreshReason();
  refreshRecordings();
}

async function start() {
  try {
    await firstInfo;
  } catch (error) {
    if (refusesLink(/** @type {{status?: number}} */ (error))) endRefusedVisits();

    // A call that cannot be joined must not prompt for a camera.
    byId("closed-reason").textContent = explain(error);
    return show("closed");
  }
  show("lobby");
  startAppearance();
  startLobby(joined);
  startLanguageMenu();
  startControls(leaveCall);
  startPanels(draw);
  startChat();
  startCaptions();
  watchMeeting(resumeChat);
  startConnectionIndicator(draw);
  startShortcuts();
  startHost(draw, confirmRemoval);
  startRecordings(draw);
  startWakeLock();
  obeySite(leaveForSite);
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
