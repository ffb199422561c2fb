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

// request shows the node's warnings about what the user does, or adds them to the error.
export async function request(method, path, body) {
  const warnings = [];
  try {
    const data = await ask(token, method, path, body, method === "GET" ? undefined : (texts) => warnings.push(...texts.map(sentence)));
    showWarnings(warnings);
    return data;
  } catch (e) {
    if (e.status === 401) signOut("The node has another API token now.");
    if (warnings.length) e.message = [sentence(e.message), ...warnings].join(" ");
    throw e;
  }
}

const sentence = (text) => text.replace(/^[a-z]/, (first) => first.toUpperCase()).replace(/\.?$/, ".");

export const subscribe = (handlers) => listen(token, handlers);
