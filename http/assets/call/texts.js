// @ts-check
// The page's texts in its language. The server has put one catalog of ./languages into the page.

/** @typedef {keyof typeof import("./languages/en.json")} Entry */
/** @typedef {{[E in Entry]: E extends `${infer Base}_${string}` ? Base : E}[Entry]} Key Without a plural's suffix. */
/** @typedef {Record<string, string | number>} Values `count` chooses the plural form. */

/** @type {Record<string, string | undefined>} */
const catalog = JSON.parse(document.getElementById("texts")?.textContent ?? "");
const { lang, dir } = document.documentElement;

/** The browser's variant of the page's language, which decides between 14:00 and 2 PM. */
export const locale = navigator.languages.find((tag) => tag.split("-")[0] === lang) ?? lang;

const PLACEHOLDER = /\{\{(\w+)\}\}/;

/**
 * @param {string} key
 * @returns {key is Key}
 */
export const hasText = (key) => Object.hasOwn(catalog, key);

/** @type {Intl.PluralRules | undefined} */
let plurals;

/**
 * @param {Key} key
 * @param {unknown} count
 */
function templateOf(key, count) {
  if (hasText(key)) return catalog[key] ?? "";

  plurals ??= new Intl.PluralRules(lang);
  return catalog[`${key}_${plurals.select(Number(count))}`] ?? catalog[`${key}_other`] ?? "";
}

/** A Latin name would otherwise reorder the Arabic words around it. */
const isolate = (/** @type {string} */ text) => (dir === "rtl" ? `\u2068${text}\u2069` : text);

/** @param {string | number} value */
export const format = (value) => (typeof value === "number" ? value.toLocaleString(locale) : isolate(value));

/**
 * @param {Key} key
 * @param {Values} [values]
 */
export function t(key, values) {
  const template = templateOf(key, values?.count);
  if (!values) return template;

  const parts = template.split(PLACEHOLDER);
  return parts.map((part, i) => (i % 2 ? format(values[part] ?? "") : part)).join("");
}

/**
 * Is t for a text whose one placeholder is an element.
 * @param {Key} key
 * @param {Node} node
 */
export const around = (key, node, count = 1) => templateOf(key, count).split(PLACEHOLDER).map((part, i) => (i % 2 ? node : part));

/** @param {string[]} names */
export const listOf = (names) => new Intl.ListFormat(locale).format(names.map(isolate));

/** @param {(string | false | undefined)[]} texts */
export const sentences = (...texts) => texts.filter(Boolean).join(" ");

/** An error whose message is in the page's language. Those of the browser, the client and the server are not. */
export class Refusal extends Error {}
