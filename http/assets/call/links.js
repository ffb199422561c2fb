// @ts-check
// Finds the http and https links in a chat message.
import { make } from "./elements.js";

// A link ends at an invisible character, which could make it read as another address.
const candidates = /(\bhttps?:\/\/[^\s\p{C}<>"`“”«»。，、！？（）「」]+)/iu;
/** @type {Record<string, string>} */
const opening = { ")": "(", "]": "[", "}": "{" };
const MAX_LENGTH = 2000;

/**
 * Drops the punctuation of the sentence around an address. A bracket stays if the address opens it.
 * @param {string} text
 */
function trimmed(text) {
  const [end = ""] = text.match(/[.,;:!?'’*…)\]}]{1,16}$/u) ?? [];
  let address = text;
  for (const last of [...end].reverse()) {
    const open = opening[last];
    if (open && address.split(open).length >= address.split(last).length) break;
    address = address.slice(0, -1);
  }
  return address;
}

/**
 * An address with credentials stays text, because they can imitate a host.
 * @param {string} address
 */
function isLink(address) {
  try {
    const { username, password } = new URL(address);
    return !username && !password;
  } catch {
    return false;
  }
}

/**
 * @param {string} text
 * @returns {(Node | string)[]}
 */
export function withLinks(text) {
  return text.split(candidates).flatMap((part, i) => {
    const href = i % 2 && part.length <= MAX_LENGTH ? trimmed(part) : "";
    if (!href || !isLink(href)) return [part];
    return [make("a", { href, target: "_blank", rel: "noopener noreferrer", dir: "ltr" }, href), part.slice(href.length)];
  });
}
