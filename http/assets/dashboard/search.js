// Finding a room by its name, as it was typed when the room was created.

// idOf turns a room's name into its id, such as "Café Q3/Q4" into "Cafe-Q3-Q4".
export const idOf = (name) => name.normalize("NFKD").replace(/\p{M}/gu, "").split(/[^\p{L}\p{N}_-]+/u).filter(Boolean).join("-");

// find calls list with the text of a search field, and with its id if that finds nothing: a room
// that this page has created has only that. It resolves to nothing if the text has changed meanwhile.
export async function find(field, list, isEmpty) {
  const typed = field.value.trim();
  const id = idOf(typed);
  let found = await list(typed);
  if (isEmpty(found) && id && id !== typed) found = await list(id);
  return typed === field.value.trim() ? found : undefined;
}

// nothingFound is the text of an empty list. A list that lacks nodes cannot say that there is nothing.
export function nothingFound(field, missingNodes, none) {
  if (missingNodes.length) return "Nothing found on the remaining nodes.";
  return field.value.trim() ? "No room matches. Check the spelling, or clear the search." : none;
}

// onSearch calls searched when the reader pauses in typing.
export function onSearch(field, searched) {
  let typing;
  field.oninput = () => {
    clearTimeout(typing);
    typing = setTimeout(searched, 250);
  };
}

// exactFirst puts the items first that have the search as one of their names, and keeps their order otherwise.
export function exactFirst(items, search, namesOf) {
  const wanted = search.trim().toLowerCase();
  const isExact = (item) => Boolean(wanted) && namesOf(item).some((name) => name?.toLowerCase() === wanted);
  return [...items.filter(isExact), ...items.filter((item) => !isExact(item))];
}
