// @ts-check
// Messages between the page and the site that embeds it. They never contain a link or a token.
import { info } from "./invitation.js";

/**
 * Matches as frame-ancestors does, which a proxy may have dropped.
 * @param {string} entry
 * @param {string} origin
 */
function allows(entry, origin) {
  const [, scheme, host = "", port] = /^(https?):\/\/([^:]+)(?::(.+))?$/.exec(entry) ?? [];
  if (!/^https?:/.test(origin)) return false;

  const { protocol, hostname, port: given } = new URL(origin);
  const usual = protocol === "https:" ? "443" : "80";
  const hasHost = host.startsWith("*.") ? hostname.endsWith(host.slice(1)) : hostname === host;
  const hasPort = port === "*" || (port ?? usual) === (given || usual);
  return hasHost && hasPort && (protocol === "https:" || scheme === "http");
}

/** @param {string} origin */
const isAllowed = (origin) => Boolean(info.frameOrigins?.some((entry) => allows(entry, origin)));

/** A site can hide its origin from a frame. The browser then delivers a message only to the entry that equals it. */
function targets() {
  const known = location.ancestorOrigins?.[0] ?? "";
  return isAllowed(known) ? [known] : (info.frameOrigins ?? []).filter((entry) => !entry.includes("*"));
}

/**
 * @param {"joined" | "left" | "ended"} type
 * @param {{reason?: string}} [fields]
 */
export function tellSite(type, fields) {
  if (parent === window) return;
  for (const origin of targets()) parent.postMessage({ source: "fjord", type, room: info.room, ...fields }, origin);
}

/** @param {() => void} leave */
export function obeySite(leave) {
  addEventListener("message", ({ source, origin, data }) => {
    const isFromSite = parent !== window && source === parent && isAllowed(origin);
    if (isFromSite && data?.type === "leave") leave();
  });
}
