// @ts-check
// Arranges the tiles as a grid, or as one main video beside the others.
import { mirrorsCamera } from "./devices.js";
import { arrange, byId, setButton } from "./elements.js";
import { isLive } from "./attendees.js";
import { currentPage, startPages } from "./pages.js";
import { t } from "./texts.js";
import { Tile } from "./tiles.js";

/** @typedef {import("./tiles.js").View} View */

const GAP = 8; // pixels, as in stage.css
const MIN_WIDTH = 112; // below it, the grid scrolls

const [stage, focus, others, layoutButton] = [byId("stage"), byId("focus"), byId("people"), byId("layout")];
/** @type {Map<string, Tile>} */
const tiles = new Map();
/** @type {View[]} */
let views = [];
/** @type {Set<string>} The screens that were pinned when they appeared. They return after each outage. */
const knownScreens = new Set();
/** @type {"grid" | "speaker" | undefined} Until the user chooses, two participants get the speaker layout. */
let layout;
let pinned = "";
let lastSpeaker = "";
let fitting = Infinity; // tiles that are visible without scrolling

/**
 * @param {import("./attendees.js").Attendee} attendee
 * @returns {View[]}
 */
function viewsOf(attendee) {
  const { id, own, camera, screen } = attendee;
  const further = attendee.tracks.filter((track) => track.kind === "video" && track !== camera && isLive(track));
  return [
    { key: id, name: own ? t("you") : attendee.name, attendee, video: isLive(camera) ? camera : undefined, mirrored: own && mirrorsCamera() },
    ...further.map((video) => {
      const name = video !== screen ? attendee.name : own ? t("yourScreen") : t("screenOf", { name: attendee.name });
      return { key: `${id} ${video.trackId}`, name, attendee, video, extra: true };
    }),
  ];
}

const showsSpeaker = () => (layout ? layout === "speaker" : views.length === 2);

/** The view that is shown large, if any. */
function mainView() {
  const remote = views.filter(({ attendee, extra }) => !attendee.own && !extra);
  const last = remote.find(({ key }) => key === lastSpeaker);
  // The speaker changes only once the last one is silent.
  const speaker = last?.attendee.speaking ? last : (remote.find(({ attendee }) => attendee.speaking) ?? last ?? remote[0]);
  lastSpeaker = speaker?.key ?? "";
  return views.find(({ key }) => key === pinned) ?? (showsSpeaker() ? speaker : undefined);
}

/** @param {string} key */
function togglePin(key) {
  pinned = pinned === key ? "" : key;
  draw();
}

const remoteScreens = () => views.filter(({ attendee, video }) => !attendee.own && video && video === attendee.screen).map(({ key }) => key);

function draw() {
  const focused = document.activeElement;
  const screens = remoteScreens();
  pinned = screens.find((key) => !knownScreens.has(key)) ?? pinned;
  for (const key of screens) knownScreens.add(key);
  // A screen that has ended gives the stage to one that is still shared.
  if (pinned && !views.some(({ key }) => key === pinned)) pinned = screens[0] ?? pinned;
  const main = mainView();
  const paged = currentPage(views, fitting, main);
  const fullscreen = document.fullscreenElement ?? null; // undefined on iPhones
  const shown = [...new Set([...paged, ...views.filter((view) => view === main || tiles.get(view.key)?.item === fullscreen)])];
  for (const [key, tile] of tiles) {
    if (shown.some((view) => view.key === key)) continue;
    tile.remove();
    tiles.delete(key);
  }
  const items = new Map(
    shown.map((view) => {
      const tile = tiles.get(view.key) ?? new Tile(() => togglePin(view.key));
      tiles.set(view.key, tile);
      return [view, tile];
    }),
  );
  for (const [view, tile] of items) tile.draw(view, view.key === pinned);
  if (main) setButton(layoutButton, "grid", t("gridView"));
  else setButton(layoutButton, "speaker", t("speakerView"));
  layoutButton.hidden = views.length < 2;
  if (document.fullscreenElement) return; // moving a tile would end its full screen

  const itemsWhere = (/** @type {boolean} */ isMain) => [...items].flatMap(([view, { item }]) => ((view === main) === isMain ? [item] : []));
  // The small tile of a pair would cover a part of a screen.
  stage.dataset.layout = !main ? "grid" : views.length === 2 && !main.extra ? "pair" : "focus";
  arrange(focus, itemsWhere(true));
  arrange(others, itemsWhere(false));
  if (focused instanceof HTMLElement && focused !== document.activeElement) focused.focus();
  fit();
}

function fit() {
  fitGrid();
  const before = fitting;
  fitting = countFitting();
  if (fitting !== before) requestAnimationFrame(draw);
}

function countFitting() {
  const { clientWidth, clientHeight, scrollWidth, scrollHeight, firstElementChild: tile } = others;
  if (!tile || (scrollWidth <= clientWidth && scrollHeight <= clientHeight)) return Infinity;
  const along = (/** @type {number} */ room, /** @type {number} */ size) => Math.max(1, Math.floor((room + GAP) / (size + GAP)));
  return Math.max(2, along(clientWidth, tile.clientWidth) * along(clientHeight, tile.clientHeight)); // our own tile and a speaker
}

/** Gives grid tiles the size at which their videos are largest. A video counts as 4:3, or as 9:16 if it is upright. */
function fitGrid() {
  const count = others.children.length;
  const upright = [...others.querySelectorAll("video")].filter(({ videoWidth, videoHeight }) => videoHeight > videoWidth).length;
  const { clientWidth, clientHeight } = stage;
  const tallest = upright > count / 2 || clientHeight > clientWidth ? 4 / 3 : 3 / 4; // height for a width of 1
  let best = { width: MIN_WIDTH, height: MIN_WIDTH * 0.75, total: 0 };
  for (let columns = 1; columns <= count; columns++) {
    const rows = Math.ceil(count / columns);
    const cellHeight = (clientHeight - GAP * (rows - 1)) / rows;
    const width = Math.min((clientWidth - GAP * (columns - 1)) / columns, (cellHeight * 16) / 9);
    const height = Math.min(cellHeight, width * tallest);
    const widthOf = (/** @type {number} */ aspect) => Math.min(width, height * aspect);
    const size = (/** @type {number} */ aspect) => widthOf(aspect) / Math.sqrt(aspect); // the square root of the area
    const total = upright * size(9 / 16) + (count - upright) * size(4 / 3);
    if (widthOf(4 / 3) > MIN_WIDTH && total > best.total) best = { width, height, total };
  }
  others.style.setProperty("--width", `${Math.floor(best.width)}px`);
  others.style.setProperty("--height", `${Math.floor(best.height)}px`);
}

/** @param {import("./attendees.js").Attendee[]} attendees */
export function drawStage(attendees) {
  views = attendees.flatMap(viewsOf);
  draw();
}

layoutButton.onclick = () => {
  layout = mainView() ? "grid" : "speaker";
  pinned = (layout === "speaker" && remoteScreens()[0]) || "";
  draw();
};
startPages(draw);
document.addEventListener("fullscreenchange", draw);
new ResizeObserver(fit).observe(stage);
stage.addEventListener("resize", fit, { capture: true }); // of a video, as when a phone is turned
