// @ts-check
// Divides the tiles of a large meeting into pages. The first page has those who spoke last.
import { byId, find, setSymbol, setText } from "./elements.js";
import { PAGE_SIZE } from "./session.js";
import { t } from "./texts.js";

/** @typedef {import("./tiles.js").View} View */

const NARROW_PAGE_SIZE = 6;

const narrow = matchMedia("(max-width: 30rem)");
const [previous, next] = [find("previous-page", HTMLButtonElement), find("next-page", HTMLButtonElement)];
/** @type {Map<string, number>} When each attendee was last seen to speak. */
let spokeAt = new Map();
let page = 0;

/**
 * Own tiles and screens come first, then speakers, then cameras.
 * @param {View} a
 * @param {View} b
 */
function byImportance(a, b) {
  const fixed = (/** @type {View} */ { attendee, extra }) => Number(attendee.own || Boolean(extra));
  const spoke = (/** @type {View} */ { attendee }) => spokeAt.get(attendee.id) ?? 0;
  return fixed(b) - fixed(a) || spoke(b) - spoke(a) || Number(Boolean(b.video)) - Number(Boolean(a.video));
}

/**
 * Returns the views of the current page, and draws the buttons. Within a page they keep the order of
 * arrival, so tiles do not trade places with each sentence. Only if the first page scrolls do speakers move up.
 * @param {View[]} views
 * @param {number} fitting how many tiles are visible without scrolling
 * @param {View} [main] is shown apart from those
 */
export function currentPage(views, fitting, main) {
  const size = narrow.matches ? NARROW_PAGE_SIZE : PAGE_SIZE;
  const now = performance.now();
  spokeAt = new Map(views.map(({ attendee: { id, speaking } }) => [id, speaking ? now : (spokeAt.get(id) ?? 0)]));
  const count = Math.ceil(views.length / size);
  page = Math.max(0, Math.min(page, count - 1));
  byId("pages").hidden = count < 2;
  setText(byId("page-number"), count ? t("pageNumber", { page: page + 1, total: count }) : "");
  // A disabled button would lose the focus.
  previous.ariaDisabled = String(page === 0);
  next.ariaDisabled = String(page >= count - 1);

  const first = new Set([...views].sort(byImportance).slice(0, size));
  const visible = new Set([...first].filter((view) => view !== main).slice(0, fitting));
  if (page === 0) return views.filter((view) => first.has(view)).sort((a, b) => Number(visible.has(b)) - Number(visible.has(a)));
  const rest = views.filter((view) => !first.has(view));
  return [...rest.filter(({ video }) => video), ...rest.filter(({ video }) => !video)].slice((page - 1) * size, page * size);
}

/** @param {() => void} draw */
export function startPages(draw) {
  const turn = (/** @type {number} */ step) => () => {
    page += step;
    draw();
  };
  setSymbol(previous, "previous", t("previousPage"));
  setSymbol(next, "next", t("nextPage"));
  narrow.onchange = draw;
  previous.onclick = turn(-1);
  next.onclick = turn(1);
}
