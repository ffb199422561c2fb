// The API token or key that this tab keeps, what it may do, and requests with it.
import { ask, listen } from "./api.js";
import { plainRefusal, plainWarnings, sentence } from "./refusals.js";
import { browserStorage, tabStorage } from "./storage.js";
import { action, showWarnings } from "./view.js";

const kept = "token";
const farewell = "signed out"; // why, for the page that follows
const described = "caller"; // the response of /validate, which never changes for a key
let token = tabStorage.get(kept) ?? "";

const rightsOf = ({ key, project = "", readOnly }) => ({ isKey: Boolean(key), project, seeServer: !project, change: !readOnly });

// may follows http/routerules.go. The page asks for nothing else, because each refusal is a line of the audit log.
// Only those who may change also get media and files.
export const may = rightsOf(JSON.parse(tabStorage.get(described) ?? "{}"));

// control is an action that a read-only key is not offered.
export const control = (...button) => (may.change ? action(...button) : "");

// Up to 0.8.0, /docs stored the API token under this key, and its reader may never open it again.
browserStorage.set("authorized", null);

export const signedIn = () => Boolean(token);

// signIn takes a token that the node accepts. Mail programs and editors add spaces and curly quotes around one.
export async function signIn(typed) {
  const offered = typed.replace(/^[\s\u200b‘’‚“”„«»]+|[\s\u200b‘’‚“”„«»]+$/g, "");
  const [stray] = /[^ -~]/u.exec(offered) ?? [];
  if (stray) throw new Error(`The text has a curly quote or another character that a browser cannot send (${stray}). Copy the token again from the server's FJ_SERVER_API_TOKEN.`);

  const caller = await ask(offered, "GET", "/validate").catch((e) => {
    const remedy = e.status === 401 ? "Enter the value of the server's FJ_SERVER_API_TOKEN, without quotes, or the secret of a key." : nextStep(e, "GET");
    throw new Error(`${sentence(e.message)} ${remedy}`);
  });
  token = offered;
  Object.assign(may, rightsOf(caller));
  tabStorage.set(kept, token);
  tabStorage.set(described, JSON.stringify(caller));
}

// signOut leaves nothing behind: the page starts again, and gives the reason.
export function signOut(reason = "") {
  tabStorage.set(kept, null);
  tabStorage.set(described, null);
  tabStorage.set(farewell, reason);
  location.reload();
}

// lastWords are the reason why this tab was signed out, once.
export function lastWords() {
  const reason = tabStorage.get(farewell) ?? "";
  tabStorage.set(farewell, null);
  return reason;
}

// request shows the node's warnings about what the user does, or adds them to the error.
export async function request(method, path, body, warnedOfGet) {
  const warnings = [];
  try {
    const data = await ask(token, method, path, body, method === "GET" ? warnedOfGet : (texts) => warnings.push(...texts));
    showWarnings(plainWarnings(warnings));
    return data;
  } catch (e) {
    if (e.status === 401) signOut(may.isKey ? "The key was revoked, or its project was deleted. Enter another one." : "The node has another API token now. Enter the new one.");
    if (e.silent || e.status) e.message = plainRefusal(e.message, warnings, nextStep(e, method));
    throw e;
  }
}

// nextStep says what to do after a failure for which the node has given no advice.
function nextStep({ silent, status }, method) {
  if (silent && method !== "GET") return "The request may have taken effect. Check your connection, and look before you repeat it.";
  if (!may.seeServer && (silent || (status >= 500 && status !== 501))) return "If it keeps failing, tell the server's operator.";
  if (silent) return "Check your connection, and run “fjord check” on the server.";
  if (status === 404) return "It may have just been removed. Reload the page to see what is there.";
  if (status === 400 || status === 422) return "Correct that, and try again.";
  if (status >= 500 && status !== 501) return "Try again. If it keeps failing, run “fjord check” on the server, and read its log.";
  return ""; // the node's other refusals name their remedy
}

export const subscribe = (handlers) => listen(token, handlers);
