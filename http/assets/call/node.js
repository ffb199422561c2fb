// @ts-check
// The node that gets this page's requests. Once the websocket has left the page's name, that name may lead to a silent machine.
import { askAt, here } from "./api.js";

const VIOLATION_MS = 100; // the event may follow the rejection of the request

/** @type {{announcedHost?: string}} */
let client = {};

// The page may be from a node that announces no hosts, and whose Content-Security-Policy therefore allows none.
let blocked = false;
addEventListener("securitypolicyviolation", ({ disposition, effectiveDirective, blockedURI }) => {
  blocked ||= disposition === "enforce" && effectiveDirective === "connect-src" && blockedURI.startsWith("https:");
});

/** @param {typeof client} call */
export function followWebsocket(call) {
  client = call;
}

/** @param {string} path */
export const atNode = (path) => (client.announcedHost && !blocked ? `https://${client.announcedHost}${path}` : here(path));

/**
 * @param {string} path
 * @param {object} body
 */
export async function post(path, body) {
  const url = atNode(path);
  try {
    return await askAt(url, "", "POST", body);
  } catch (error) {
    if (url === here(path)) throw error;

    await new Promise((resolve) => setTimeout(resolve, VIOLATION_MS));
    if (!blocked) throw error;
    return askAt(here(path), "", "POST", body); // the first was never sent
  }
}
