// The API token, which this tab keeps, and requests with it.
import { ask, listen } from "./api.js";
import { browserStorage, tabStorage } from "./storage.js";
import { showWarnings } from "./view.js";

const kept = "token";
const farewell = "signed out"; // why, for the page that follows
let token = tabStorage.get(kept) ?? "";

// Up to 0.8.0, /docs stored the API token under this key, and its reader may never open it again.
browserStorage.set("authorized", null);

export const signedIn = () => Boolean(token);

// signIn takes a token that the node accepts. Mail programs and editors add spaces and curly quotes around one.
export async function signIn(typed) {
  const offered = typed.replace(/^[\s\u200b‘’‚“”„«»]+|[\s\u200b‘’‚“”„«»]+$/g, "");
  const [stray] = /[^ -~]/u.exec(offered) ?? [];
  if (stray) throw new Error(`The text has a curly quote or another character that a browser cannot send (${stray}). Copy the token again from the server's FJ_SERVER_API_TOKEN.`);

  await ask(offered, "GET", "/health").catch((e) => {
    const remedy = e.status === 401 ? "Enter the value of the server's FJ_SERVER_API_TOKEN, without quotes." : nextStep(e, "GET");
    throw new Error(`${sentence(e.message)} ${remedy}`);
  });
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

// request shows the node's warnings about what the user does, or adds them to the error.
export async function request(method, path, body) {
  const warnings = [];
  try {
    const data = await ask(token, method, path, body, method === "GET" ? undefined : (texts) => warnings.push(...texts.map(sentence)));
    showWarnings(warnings);
    return data;
  } catch (e) {
    if (e.status === 401) signOut("The node has another API token now. Enter the new one.");
    if (e.silent || e.status) e.message = [sentence(e.message), ...(warnings.length ? warnings : [nextStep(e, method)])].join(" ").trim();
    throw e;
  }
}

// nextStep says what to do after a failure for which the node has given no advice.
function nextStep({ silent, status }, method) {
  if (silent && method !== "GET") return "The request may have taken effect. Check your connection, and look before you repeat it.";
  if (silent) return "Check your connection, and run “fjord check” on the server.";
  if (status === 404) return "It may have just been removed. Reload the page to see what is there.";
  if (status === 400 || status === 422) return "Correct that, and try again.";
  if (status >= 500 && status !== 501) return "Try again. If it keeps failing, run “fjord check” on the server, and read its log.";
  return ""; // the node's other refusals name their remedy
}

const sentence = (text) => text.replace(/^[a-z]/, (first) => first.toUpperCase()).replace(/[.?]?$/, (end) => end || ".");

export const subscribe = (handlers) => listen(token, handlers);
