// @ts-check
// The node that gets this page's requests. Once the websocket has left the page's name, that name may lead to a silent machine.
import { askAt, here } from "./api.js";

const VIOLATION_MS = 100; // the event may follow the rejection of the request
const LAST_NODE_MS = 10 * 60 * 1000; // bounded, because the next tenant of an address would receive the host's link

/** @type {{announcedHost?: string, state?: {status: string}}} */
let client = {};

/** @type {{host?: string, at: number}} of the last request during a call */
let last = { at: 0 };

// The page may be from a node that announces no hosts, and whose Content-Security-Policy therefore allows none.
let blocked = false;
addEventListener("securitypolicyviolation", ({ disposition, effectiveDirective, blockedURI }) => {
  blocked ||= disposition === "enforce" && effectiveDirective === "connect-src" && blockedURI.startsWith("https:");
});

/** @param {typeof client} call */
export function followWebsocket(call) {
  client = call;
}

const inCall = () => client.state?.status !== "disconnected";

/** A host fetches the recordings after the call, so only those requests stay with its last node. */
function nodeFor(isRecording = false) {
  if (inCall()) {
    last = { host: client.announcedHost, at: Date.now() };
    return last.host;
  }

  const isRecent = Date.now() - last.at < LAST_NODE_MS;
  return isRecording && isRecent ? last.host : undefined;
}

/** @param {string} path */
export function atNode(path, { isRecording = false } = {}) {
  const host = nodeFor(isRecording);
  return host && !blocked ? `https://${host}${path}` : here(path);
}

/**
 * @param {string} path
 * @param {object} body
 */
export async function post(path, body) {
  const url = atNode(path, { isRecording: path.startsWith("/call/recordings") });
  try {
    return await askAt(url, "", "POST", body);
  } catch (error) {
    if (url === here(path)) throw error;

    const { silent, status } = /** @type {{silent?: boolean, status?: number}} */ (error);
    if (silent || status === 503) last = { at: 0 };

    await new Promise((resolve) => setTimeout(resolve, VIOLATION_MS));
    if (!blocked) throw error;
    return askAt(here(path), "", "POST", body); // the first was never sent
  }
}
