// The names that users gave their rooms, for the lists that have only ids.
const most = 2000;
const names = new Map(); // by id, the least recently listed first

export function learnName(id, name) {
  if (!name) return;
  names.delete(id);
  names.set(id, name);
  if (names.size > most) names.delete(names.keys().next().value);
}

export const nameOf = (id) => names.get(id) ?? id;
