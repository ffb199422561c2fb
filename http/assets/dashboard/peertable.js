// The peers of a large room, as a table with a search field and pages.
import { el, matcher } from "./dom.js";
import { whole } from "./format.js";
import { exactFirst } from "./search.js";
import { action, fill } from "./view.js";

const limit = 10;

// peerTable returns an element, and the function that updates it with rows of {names, cells()}.
export function peerTable(id, headings) {
  let rows = [];
  let page = 0;
  const label = `Search the peers of ${id}`;
  const search = el("input", { type: "search", ariaLabel: label, placeholder: "Search by name, id or node", oninput: () => draw(0) });
  search.dataset.key = label;
  const [body, range] = [el("tbody"), el("span", { className: "dim" })];
  const previous = action(`previous ${id}`, "Previous", () => draw(page - 1), "small");
  const next = action(`next ${id}`, "Next", () => draw(page + 1), "small");

  function draw(wanted) {
    const matches = matcher(search.value);
    const found = exactFirst(rows.filter(({ names }) => matches(names.join(" "))), search.value, ({ names }) => names);
    const last = Math.max(0, Math.ceil(found.length / limit) - 1);
    page = Math.max(0, Math.min(wanted, last));
    const shown = found.slice(page * limit, (page + 1) * limit);
    range.textContent = found.length ? `${whole(page * limit + 1)} to ${whole(page * limit + shown.length)} of ${whole(found.length)}` : "No peer matches. Clear the search to see all.";
    previous.ariaDisabled = String(page === 0); // a disabled button would lose the focus
    next.ariaDisabled = String(page === last);
    fill(body, shown.map(({ cells }) => el("tr", { role: "row" }, ...cells().map((cell) => el("td", { role: "cell" }, ...cell)))));
  }

  const head = el("thead", {}, el("tr", {}, ...headings.map((heading) => el("th", { scope: "col" }, heading))));
  return {
    element: el("div", { className: "peer-table" }, el("div", { className: "row" }, search, previous, range, next), el("table", { ariaLabel: `Peers of ${id}` }, head, body)),
    update(all) {
      rows = all;
      draw(page);
    },
  };
}
