// What the sections of the dashboard are built with.
import { $, copy, el, isBusy, onPress } from "./dom.js";

// fill replaces what is new among the children of an element. The others stay as they are,
// with the reader's selection in them; the focus and what is unfolded stay in any case.
export function fill(parent, items) {
  const focus = document.activeElement?.dataset?.key;
  const unfolded = new Set(Array.from(parent.querySelectorAll("details[open]"), (d) => d.dataset.key));
  items.forEach((item, i) => {
    for (const d of item.querySelectorAll("details")) d.open = unfolded.has(d.dataset.key);
    const old = parent.children[i];
    if (!old) parent.append(item);
    else if (!old.isEqualNode(item)) old.replaceWith(item);
  });
  while (parent.children.length > items.length) parent.lastElementChild.remove();
  if (focus && document.activeElement?.dataset?.key !== focus) parent.querySelector(`[data-key="${CSS.escape(focus)}"]`)?.focus({ preventScroll: true });
}

// action is a button; its key tells it from all others.
export function action(key, label, run, className = "") {
  const b = el("button", { type: "button", className }, label);
  b.dataset.key = key;
  if (isBusy(b)) b.ariaDisabled = "true";
  return onPress(b, run);
}

// unfold is a text that is shown on demand.
export function unfold(key, summary, ...content) {
  const d = el("details", {}, el("summary", {}, summary), ...content);
  d.dataset.key = key;
  return d;
}

// withCommands gives the text between backticks a button that copies it.
export function withCommands(text, key) {
  const copier = (command, i) => {
    const button = action(`${key} ${i}`, "Copy", () => guarded(() => copy(command, document.body).then(() => say("Copied."))), "small");
    button.ariaLabel = `Copy ${command}`;
    return button;
  };
  return text.split("`").flatMap((part, i) => (i % 2 ? [el("code", {}, part), copier(part, i)] : [part]));
}

// copier returns a click handler that copies a text, and reports the result in an element of the dialog.
export const copier = (text, what, result) => async () => {
  result.textContent = await copy(text, result.closest("dialog")).then(() => "Copied.", () => `Your browser does not let this page copy. Select the ${what} and copy it.`);
};

// seeProblems leads to the cause of a missing node. A project's key does not have that part.
export const seeProblems = () => ($("tabs").querySelector('[href="#cluster"]') ? "See the problems under “Cluster”." : "");

// showMissing says above a list which nodes have not contributed to it. Those that only run Fishjam need no repair.
export function showMissing(id, what, missingNodes, ...more) {
  const notes = missingNodes.map(({ node, reason }) => `${what} of ${node || "this node"} may be missing: ${reason}.`);
  const failed = missingNodes.some(({ code }) => code !== "unsupported");
  const text = [...notes, failed && seeProblems(), ...more].filter(Boolean).join(" ");
  if ($(id).textContent !== text) $(id).textContent = text; // the reader may have selected it
}

// mark says a state in a word with a colour and a shape: good, warn, bad or dim.
export const mark = (kind, word) => el("span", { className: `mark ${kind}` }, word);

export const qualityMark = (quality) => mark({ good: "good", fair: "warn", bad: "bad" }[quality] ?? "dim", quality || "not known");

// peerName tells a name that the backend has set from one that the client chose.
export function peerName(name, verified) {
  if (!verified) return el("q", { title: "The client chose this name" }, el("bdi", {}, name));
  return el("span", {}, el("span", { className: "verified", title: "The backend has set this name" }, "verified"), " ", el("bdi", {}, name));
}

// say puts a line at the foot of the window, where it is seen wherever the reader is.
export function say(line, className = "") {
  $("message").hidden = !line; // first: what is hidden is not read aloud
  $("message").className = className;
  $("said").textContent = line;
  if (!line) $("warned").replaceChildren();
}

// showWarnings adds to that line, until the next action begins.
export function showWarnings(texts) {
  for (const text of texts.filter((t) => !$("warned").textContent.includes(t))) {
    $("message").hidden = false;
    $("warned").append(el("div", { className: "warn" }, `Warning: ${text}`));
  }
}

// guarded does what a button is for, and says why if it fails.
export async function guarded(what) {
  try {
    say("");
    await what();
  } catch (e) {
    say(e.message, "bad");
  }
}
