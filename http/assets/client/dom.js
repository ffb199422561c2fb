// Elements of a page. Nothing that comes from a server becomes markup.

export const $ = (id) => document.getElementById(id);

// write resolves to whether the clipboard has taken a text. Safari must be asked during the click, before a promise has it.
function write(text) {
  const { clipboard } = navigator;
  const isPromised = text instanceof Promise && clipboard?.write && globalThis.ClipboardItem;
  const written = isPromised
    ? clipboard.write([new ClipboardItem({ "text/plain": text.then((value) => new Blob([value], { type: "text/plain" })) })])
    : Promise.resolve(text).then((value) => clipboard.writeText(value));
  return written.then(() => true, () => false);
}

// copy puts a text on the clipboard, or that of a promise. If that rejects, the clipboard stays as it is.
// Without HTTPS or the permission, that takes a selected text, which must be inside an open dialog: place.
// If that fails too, the error has the text.
export async function copy(promised, place) {
  const [text, isWritten] = await Promise.all([promised, write(promised)]);
  if (isWritten) return;
  const focus = document.activeElement;
  const field = el("textarea", { value: text, readOnly: true });
  place.append(field);
  field.select();
  const copied = document.execCommand("copy");
  field.remove();
  focus?.focus();
  if (!copied) throw Object.assign(new Error(`Your browser does not let this page copy. Select and copy this yourself: ${text}`), { code: "clipboard", detail: text });
}

// el makes an element: properties, then children (nodes or strings).
export function el(tag, props = {}, ...children) {
  const e = Object.assign(document.createElement(tag), props);
  e.append(...children.filter((c) => c !== null && c !== undefined && c !== ""));
  return e;
}

// matcher returns a test for texts that contain each word of a query, whatever their case and accents.
export function matcher(query) {
  const fold = (text) => text.normalize("NFKD").toUpperCase().replace(/\p{M}/gu, "").replaceAll("’", "'");
  const words = fold(query).split(/\s+/).filter(Boolean);
  return (text) => words.every((word) => fold(text).includes(word));
}

const SETTLE_MS = 500; // in which a user cannot react to a change
const SAMPLE_MS = 100;
const CONTROLS = "button, label"; // a label stands for its checkbox
const GUARDED = "li *, tr *, .danger, [data-key]"; // the target depends on the row, or the action cannot be undone

let layouts = []; // where the controls have been since the user last moved them; only the first is older than SETTLE_MS
let scrolledByPage; // the element whose next scroll event is not the user's
const busy = new Set(); // the identities of buttons whose request is in flight
let repeatable; // the identity of the control that takes the second click of a double click

// A button that a redraw replaces stays the same one if it has a key.
const identity = (control) => control.dataset.key ?? control;

// A button whose label changes does something else, so it counts as a new one.
const placeOf = (control) => ({ control, id: identity(control), label: control.ariaLabel ?? control.textContent, box: control.getBoundingClientRect() });

const covers = (box, x, y) => box.width > 0 && x >= box.left && x <= box.right && y >= box.top && y <= box.bottom;

function sampleLayout() {
  const now = performance.now();
  const reachable = document.querySelector("dialog[open]") ?? document;
  layouts.push({ at: now, places: Array.from(reachable.querySelectorAll(CONTROLS), placeOf) });
  while (layouts.length > 1 && now - layouts[1].at >= SETTLE_MS) layouts.shift();
}

// hasSurprised reports whether a control has just moved to the point of a click, or taken the place of another.
function hasSurprised(control, { clientX, clientY }) {
  sampleLayout();
  const { id, label, box } = placeOf(control);
  // A finger or a screen reader can hit a button from outside.
  const [x, y] = covers(box, clientX, clientY) ? [clientX, clientY] : [box.left + box.width / 2, box.top + box.height / 2];
  const isSame = (place) => place.id === id && place.label === label;

  return layouts.some(({ places }) => {
    const there = places.filter((place) => covers(place.box, x, y));
    return there.length ? !there.some(isSame) : places.some((place) => isSame(place) && place.box.width > 0);
  });
}

// expectMovement forgets where the controls inside a node have been.
function expectMovement(node) {
  layouts = layouts.map(({ at, places }) => ({ at, places: places.filter(({ control }) => control.isConnected && !node.contains(control)) }));
}

// scrollUnasked scrolls an element on the page's own initiative.
export function scrollUnasked(element, top) {
  if (element.scrollTop !== top) scrolledByPage = element;
  element.scrollTop = top;
}

function counts(control, click) {
  if (isBusy(control)) return false;
  if (!click.detail) return true; // the keyboard acts on the focus, wherever that has moved
  if (click.detail > 1 && identity(control) !== repeatable) return false;
  return !control.matches(GUARDED) || !hasSurprised(control, click);
}

// guardClicks drops the clicks that cannot have been meant for the control that they hit.
export function guardClicks() {
  setInterval(() => document.hidden || sampleLayout(), SAMPLE_MS);
  for (const type of ["input", "keydown", "resize", "hashchange"]) addEventListener(type, () => expectMovement(document), { capture: type !== "resize" });
  addEventListener("scroll", ({ target }) => {
    if (target === scrolledByPage) scrolledByPage = undefined;
    else expectMovement(target);
  }, { capture: true, passive: true });

  document.addEventListener("click", (click) => {
    const control = click.target.closest?.(CONTROLS);
    if (!control || counts(control, click)) {
      repeatable = control && identity(control);
      expectMovement(document);
      return;
    }
    click.preventDefault();
    click.stopPropagation();
  }, { capture: true });
}

export const isBusy = (button) => busy.has(identity(button));

// whileDisabled runs a button's action. If that returns a promise, guardClicks drops the button's
// clicks until it settles. The attribute "disabled" would take the focus away.
export async function whileDisabled(button, action) {
  const request = action();
  if (!(request instanceof Promise)) return;

  const id = identity(button);
  repeatable = undefined;
  busy.add(id);
  button.ariaDisabled = "true";
  try {
    await request;
  } finally {
    busy.delete(id);
    for (const drawn of [button, ...document.querySelectorAll("button")]) if (identity(drawn) === id) drawn.ariaDisabled = null;
  }
}

// onPress gives a button an action that makes a request.
export function onPress(button, action) {
  button.onclick = () => whileDisabled(button, action);
  return button;
}

// onSubmit does the same for a form.
export function onSubmit(form, action) {
  form.onsubmit = (event) => {
    event.preventDefault();
    return whileDisabled(event.submitter ?? form, action);
  };
}
