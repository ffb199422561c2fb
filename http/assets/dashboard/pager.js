// Buttons to go through a long list page by page.
import { $, el } from "./dom.js";
import { whole } from "./format.js";
import { action } from "./view.js";

// pager keeps the place in a list, and calls moved when the reader turns a page.
export function pager(id, limit, moved) {
  // The buttons are below the list, so the reader and the focus go to the top of the new page.
  async function turnTo(offset) {
    await p.go(offset);
    const heading = $(id).closest("section").querySelector("h2, h3");
    heading.tabIndex = -1;
    heading.focus({ preventScroll: true });
    heading.scrollIntoView();
  }

  const p = {
    offset: 0,
    limit,
    go(offset) {
      p.offset = Math.max(0, offset);
      return moved();
    },
    // show takes how many there are; the list may have become shorter than the place in it.
    show(total) {
      const last = Math.max(0, Math.ceil(total / limit) - 1) * limit;
      const range = `${whole(p.offset + 1)} to ${whole(Math.min(p.offset + limit, total))} of ${whole(total)}`;
      const turn = (label, to, off) => Object.assign(action(`${id} ${label}`, label, () => turnTo(to)), { disabled: off });
      const focus = document.activeElement?.dataset?.key;
      $(id).hidden = total <= limit;
      $(id).replaceChildren(
        turn("Previous", p.offset - limit, p.offset === 0), el("span", {}, range),
        turn("Next", p.offset + limit, p.offset >= last));
      if (focus?.startsWith(`${id} `)) ($(id).querySelector(`[data-key="${focus}"]:enabled`) ?? $(id).querySelector(":enabled"))?.focus({ preventScroll: true });
      if (p.offset > last) p.go(last);
    },
  };
  return p;
}
