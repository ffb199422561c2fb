// The API token, which this tab keeps, and requests with it.
import { ask, here, listen } from "./api.js";
import { tabStorage } from "./storage.js";
import { showWarnings } from "./view.js";

const kept = "token";
const farewell = "signed out"; // why, for the page that follows
const patience = 15_000; // ms for a response
let token = tabStorage.get(kept) ?? "";

export const signedIn = () => Boolean(token);

// signIn takes a token that the node accepts.
export async function signIn(offered) {
  await ask(offered, "GET", "/health");
  token = offered;
  tabStorage.set(kept, token);
}

// signOut leaves nothing behind: the page starts again, and gives the reason.
export function signOut(reason = "") {
  tabStorage.set(kept, null);
  tabStorage.set(farewell, reason);
  location.reload();
}

// lastWords are the reason why this tab was signed out, once.
export function lastWords() {
  const reason = tabStorage.get(farewell) ?? "";
  tabStorage.set(farewell, null);
  return reason;
}

export async function request(method, path, body) {
  try {
    return await (method === "GET" ? ask(token, method, path) : change(method, path, body));
  } catch (e) {
    if (e.status === 401) signOut("The node has another API token now.");
    throw e;
  }
}

// change is ask for what the user does. It shows the node's warnings, or adds them to the error.
async function change(method, path, body) {
  const silent = () => { throw Object.assign(new TypeError(`${location.host} doesn't answer.`), { silent: true }); };
  const response = await fetch(here(path), {
    method,
    headers: { Authorization: `Bearer ${token}`, "Content-Type": "application/json", Prefer: "advice" },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(patience),
  }).catch(silent);
  const warnings = warningsOf(response);
  const hasBody = response.ok && response.status !== 202 && response.status !== 204;
  const { data = null, errors = `Status ${response.status}` } = await response.json().catch(() => (hasBody ? silent() : {}));
  if (response.ok) {
    showWarnings(warnings);
    return data;
  }
  const cause = typeof errors === "string" ? errors : errors.detail;
  throw Object.assign(new Error(warnings.length ? [sentence(cause), ...warnings].join(" ") : cause), { status: response.status });
}

const sentence = (text) => text.replace(/^[a-z]/, (first) => first.toUpperCase()).replace(/\.?$/, ".");

// warningsOf reads headers such as `299 - "text"`, which the browser joins with commas.
const warningsOf = (response) =>
  Array.from((response.headers.get("Warning") ?? "").matchAll(/299 - "((?:[^"\\]|\\.)*)"/g), ([, text]) => sentence(text.replace(/\\(["\\])/g, "$1")));

export const subscribe = (handlers) => listen(token, handlers);
