// Elements of a page. Nothing that comes from a server becomes markup.

export const $ = (id) => document.getElementById(id);

// copy puts a text on the clipboard. Without HTTPS or the permission, that takes a selected
// text, which must be inside an open dialog: place. If that fails too, the error has the text.
export async function copy(text, place) {
  if (navigator.clipboard && (await navigator.clipboard.writeText(text).then(() => true, () => false))) return;
  const focus = document.activeElement;
  const field = el("textarea", { value: text, readOnly: true });
  place.append(field);
  field.select();
  const copied = document.execCommand("copy");
  field.remove();
  focus?.focus();
  if (!copied) throw new Error(`Your browser does not let this page copy. Select and copy this yourself: ${text}`);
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
