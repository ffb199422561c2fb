// REST and the server websocket of this page's node.
import { field, fields, number, string } from "./wire.js";

export const names = {
  1: "room crashed", 2: "peer connected", 3: "peer disconnected", 4: "peer crashed", 5: "component crashed",
  10: "room created", 11: "room deleted", 13: "HLS playable", 14: "HLS uploaded", 15: "HLS upload crashed",
  16: "peer metadata updated", 17: "track added", 18: "track removed", 19: "track metadata updated",
  20: "peer added", 21: "peer deleted",
};

// here is the address of a path of this page's node. A proxy may have the node below a
// path of its own: then the page is there, too.
export const here = (path) => new URL(`.${path}`, location.href).href;

const patience = 15_000; // ms for an answer
const silent = () => { throw Object.assign(new TypeError(`${location.host} doesn't answer.`), { silent: true }); };
let skew = 0; // ms that the node's clock is ahead of this machine's

// timeout replaces AbortSignal.timeout, which Safari lacks before version 16.
function timeout(ms) {
  const controller = new AbortController();
  setTimeout(() => controller.abort(), ms);
  return controller.signal;
}

// now is the time by the node's clock, which the times in its answers are of.
export const now = () => Date.now() + skew;

// warningsOf reads headers such as `299 - "text"`, which the browser joins with commas.
const warningsOf = (response) =>
  Array.from((response.headers.get("Warning") ?? "").matchAll(/299 - "((?:[^"\\]|\\.)*)"/g), ([, text]) => text.replace(/\\(["\\])/g, "$1"));

// ask makes a request to this page's node. No other gets the token: nodes choose the
// addresses that they announce. Errors have the status of the answer; silent ones are
// TypeErrors, and say that there was none.
// With warned, it asks for advice, and passes it the node's warnings before it returns or throws.
export const ask = (token, method, path, body, warned) => askAt(here(path), token, method, body, warned);

// askAt is ask for the call page, whose requests follow its websocket.
export async function askAt(url, token, method, body, warned) {
  const answer = await fetch(url, {
    method,
    headers: { ...(token ? { Authorization: `Bearer ${token}` } : {}), ...(body ? { "Content-Type": "application/json" } : {}), ...(warned ? { Prefer: "advice" } : {}) },
    body: body ? JSON.stringify(body) : undefined,
    signal: timeout(patience),
  }).catch(silent);
  const ahead = Date.parse(answer.headers.get("Date")) - Date.now();
  skew = Math.abs(ahead) > 2000 ? ahead : 0; // the header has whole seconds; NaN: none
  warned?.(warningsOf(answer));
  if (answer.status === 204 || answer.status === 202) return null;
  if (answer.ok && answer.headers.get("Content-Type")?.startsWith("text/csv")) return answer.blob().catch(silent);
  const json = await answer.json().catch(() => (answer.ok ? silent() : {}));
  if (answer.ok) return json.data;
  const { errors = `Status ${answer.status}` } = json; // a proxy answers without
  throw Object.assign(new Error(typeof errors === "string" ? errors : errors.detail), { status: answer.status, code: json.code, body: json });
}

const checkInterval = 15_000; // ms; a page does not see the node's pings, so it repeats a subscription

// listen opens the server websocket, and opens it again when it closes or goes silent. It asks for
// notifications and reports if somebody takes them, and returns what ends it.
export function listen(token, { notification, report, state = () => {} }) {
  const url = here("/socket/server/websocket").replace(/^http/, "ws");
  let opened = false;
  let ws, timer, checks;
  const subscribe = () => {
    if (notification) ws.send(field(8, number(1, 1)));
    if (report) ws.send(field(8, number(1, 2)));
  };
  const open = () => {
    let heard = false;
    checks = setInterval(() => {
      if (!heard) {
        const closed = ws.onclose;
        ws.onopen = ws.onclose = ws.onmessage = null;
        ws.close(); // its event would wait for the node's response
        return closed({ reason: "no response, reconnecting" });
      }
      if (!notification && !report) return;
      heard = false;
      subscribe();
    }, checkInterval);
    ws = new WebSocket(url);
    ws.binaryType = "arraybuffer";
    ws.onopen = () => {
      opened = true;
      ws.send(field(7, field(1, token)));
    };
    ws.onmessage = ({ data }) => {
      const [[kind, content]] = fields(new Uint8Array(data));
      heard = true;
      if (kind === 6) {
        state("live");
        subscribe();
      } else if (kind === 12) {
        const text = string(content, 1);
        report(JSON.parse(text), text.length);
      } else if (names[kind]) {
        notification(names[kind], string(content, 1), string(content, 2) || string(content, 3));
      }
    };
    ws.onclose = ({ reason }) => {
      clearInterval(checks);
      state(reason || (opened ? "connection lost, reconnecting" : `websocket refused: does FJ_CHECK_ORIGIN of ${location.host} allow this page, ${location.host}?`));
      if (reason !== "invalid token") timer = setTimeout(open, 2000);
    };
  };
  open();
  return () => {
    clearTimeout(timer);
    clearInterval(checks);
    ws.onclose = ws.onmessage = null;
    // Browsers log an error for a websocket that is closed while it connects.
    if (ws.readyState === WebSocket.CONNECTING) ws.onopen = () => ws.close();
    else ws.close();
  };
}
