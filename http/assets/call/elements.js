// @ts-check
// Typed access to the page's elements. Text is always set as text, never as markup.
import { isBusy } from "./dom.js";
import { t } from "./texts.js";

const slash = "M3 3l18 18";
const microphone = "M9 6a3 3 0 0 1 6 0v5a3 3 0 0 1-6 0zM5 11a7 7 0 0 0 14 0M12 18v3";
const camera = "M5 6h8a2 2 0 0 1 2 2v8a2 2 0 0 1-2 2H5a2 2 0 0 1-2-2V8a2 2 0 0 1 2-2zM15 11l6-3v8l-6-3";
const icons = {
  microphone,
  microphoneOff: microphone + slash,
  camera,
  cameraOff: camera + slash,
  screen: "M3 4h18v12H3zM8 20h8M12 16v4M12 13V8M9.5 10L12 7.5l2.5 2.5",
  hand: "M8 13V5.5a1.5 1.5 0 0 1 3 0V11V3.5a1.5 1.5 0 0 1 3 0V11V5a1.5 1.5 0 0 1 3 0v6.5V8.5a1.5 1.5 0 0 1 3 0V15a7 7 0 0 1-12.5 4.3L4 14.5a1.5 1.5 0 0 1 2.3-1.9L8 14.5",
  host: "M5 19h14l2-12l-5.5 4L12 4l-3.5 7L3 7z",
  record: "M3 12a9 9 0 1 0 18 0a9 9 0 1 0-18 0M9 12a3 3 0 1 0 6 0a3 3 0 1 0-6 0M11 12h2",
  settings: "M4 7h9M19 7h1M4 17h1M11 17h9M13 7a3 3 0 1 0 6 0a3 3 0 1 0-6 0M5 17a3 3 0 1 0 6 0a3 3 0 1 0-6 0",
  leave: "M10 4H5v16h5M14 8l5 4-5 4M19 12H9",
  link: "M10 14a4 4 0 0 0 6 0l3-3a4 4 0 0 0-6-6l-1 1M14 10a4 4 0 0 0-6 0l-3 3a4 4 0 0 0 6 6l1-1",
  people: "M6 8a3 3 0 1 0 6 0a3 3 0 1 0-6 0M3 20v-1a5 5 0 0 1 5-5h2a5 5 0 0 1 5 5v1M16 5a3 3 0 0 1 0 6M18 14.5a5 5 0 0 1 3 4.5v1",
  chat: "M4 4h16v12H9l-5 4z",
  captions: "M3 5h18v14H3zM10.5 10a2.5 2.5 0 1 0 0 4M17.5 10a2.5 2.5 0 1 0 0 4",
  grid: "M4 4h6v6H4zM14 4h6v6h-6zM4 14h6v6H4zM14 14h6v6h-6z",
  speaker: "M3 5h12v14H3zM19 5h2v4h-2zM19 15h2v4h-2z",
  pin: "M8 3h8M10 3v6l-4 5h12l-4-5V3M12 14v7",
  fullScreen: "M4 9V4h5M15 4h5v5M20 15v5h-5M9 20H4v-5",
  verified: "M12 3l8 3v6c0 4.5-3.5 8-8 9c-4.5-1-8-4.5-8-9V6zM8.5 12l2.5 2.5l4.5-5",
  previous: "M15 5l-7 7l7 7",
  next: "M9 5l7 7l-7 7",
  remove: "M6 6l12 12M18 6L6 18",
  good: "M6 19v-4M12 19v-9M18 19V5",
  fair: "M6 19v-4M12 19v-9M18 19v0",
  bad: "M6 19v-4M12 19v0M18 19v0",
  unknown: "M6 19v0M12 19v0M18 19v0",
};

/** @typedef {keyof typeof icons} Icon */

/**
 * @template {HTMLElement} E
 * @param {string} id
 * @param {new () => E} type
 */
export function find(id, type) {
  const element = document.getElementById(id);
  if (!(element instanceof type)) throw new TypeError(`#${id} is not an ${type.name}`);
  return element;
}

/** @param {string} id */
export const byId = (id) => find(id, HTMLElement);

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Partial<HTMLElementTagNameMap[Tag]>} properties
 * @param {(Node | string)[]} children
 * @returns {HTMLElementTagNameMap[Tag]}
 */
export function make(tag, properties = {}, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
}

/**
 * Leaves an equal text alone, because screen readers announce every change.
 * @param {Element} element
 * @param {string} text
 */
export function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

/**
 * @param {Element} element
 * @param {Icon} name
 */
export function setIcon(element, name) {
  const create = (/** @type {string} */ tag) => document.createElementNS("http://www.w3.org/2000/svg", tag);
  let path = element.querySelector("path");
  if (!path) {
    const svg = create("svg");
    svg.setAttribute("viewBox", "0 0 24 24");
    svg.setAttribute("aria-hidden", "true");
    path = /** @type {SVGPathElement} */ (svg.appendChild(create("path")));
    element.prepend(svg);
  }
  if (path.getAttribute("d") !== icons[name]) path.setAttribute("d", icons[name]);
}

/**
 * Draws a button with an icon and a visible label.
 * @param {HTMLElement} button
 * @param {Icon} icon
 * @param {string} label
 */
export function setButton(button, icon, label, marked = false) {
  setIcon(button, icon);
  setText(button.querySelector(".label") ?? button.appendChild(make("span", { className: "label" })), label);
  button.classList.toggle("marked", marked);
}

/**
 * Draws a button or a symbol that shows only an icon.
 * @param {HTMLElement} element
 * @param {Icon} icon
 * @param {string} label
 */
export function setSymbol(element, icon, label, marked = false) {
  setIcon(element, icon);
  if (element.ariaLabel !== label) element.ariaLabel = element.title = label;
  element.classList.toggle("marked", marked);
}

/**
 * Dims a button, or undoes that. It keeps its focus, and its action can show the reason.
 * @param {HTMLElement} button
 * @param {string} reason or ""
 */
export function setUnavailable(button, reason) {
  if (isBusy(button)) return;
  button.ariaDisabled = reason ? "true" : null;
  button.title = reason;
}

/** The mark of a name that the backend has set. It has a background, which no character of a name can imitate. */
export function makeBadge() {
  const badge = make("span", { role: "img", className: "verified" });
  setSymbol(badge, "verified", t("verified"));
  return badge;
}

/**
 * Makes these the children of a list. It moves only what is out of place, and keeps the focus.
 * @param {HTMLElement} list
 * @param {HTMLElement[]} items
 */
export function arrange(list, items) {
  const focused = document.activeElement;
  /** @type {Set<Element>} */
  const kept = new Set(items);
  for (const child of [...list.children]) if (!kept.has(child)) child.remove();
  items.forEach((item, i) => {
    if (list.children[i] !== item) list.insertBefore(item, list.children[i] ?? null);
  });
  if (focused instanceof HTMLElement && focused !== document.activeElement) focused.focus();
}
