// @ts-check
// A scrolling list that has elements only for the rows in view. All rows have the same height.
import { arrange } from "./elements.js";

const ROW_REM = 2.75; // as in room.css
const MARGIN = 4; // rows beyond each edge, which the Tab key can reach

/** @template {{id: string}} Value */
export class VisibleRows {
  /** @type {Map<string, {item: HTMLElement, draw(value: Value): void}>} */
  #rows = new Map();
  /** @type {Value[]} */
  #values = [];
  #list;
  #makeRow;

  /**
   * @param {HTMLElement} list
   * @param {() => {item: HTMLElement, draw(value: Value): void}} makeRow
   */
  constructor(list, makeRow) {
    this.#list = list;
    this.#makeRow = makeRow;
    list.onscroll = () => this.draw();
    window.addEventListener("resize", () => this.draw());
  }

  draw(values = this.#values) {
    this.#values = values;
    this.#list.style.setProperty("--rows", String(values.length));
    const height = ROW_REM * Number.parseFloat(getComputedStyle(document.documentElement).fontSize);
    const fitting = Math.ceil(innerHeight / height);
    const top = Math.min(Math.floor(this.#list.scrollTop / height), Math.max(0, values.length - fitting));
    const before = this.#rows;
    this.#rows = new Map();
    values.forEach((value, index) => {
      const known = before.get(value.id);
      if ((index < top - MARGIN || index > top + fitting + MARGIN) && !known?.item.contains(document.activeElement)) return;
      const row = known ?? this.#makeRow();
      this.#rows.set(value.id, row);
      row.item.style.top = `${index * ROW_REM}rem`;
      row.item.ariaPosInSet = String(index + 1);
      row.item.ariaSetSize = String(values.length);
      row.draw(value);
    });
    arrange(this.#list, [...this.#rows.values()].map(({ item }) => item));
  }
}
