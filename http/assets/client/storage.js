// @ts-check
// Web storage for pages that must also work where it is blocked or full.

/** @param {"localStorage" | "sessionStorage"} name */
function storage(name) {
  /** @type {Map<string, string | null>} */
  const unsaved = new Map();
  return {
    keys() {
      try {
        return [...new Set([...Object.keys(window[name]), ...unsaved.keys()])];
      } catch {
        return [...unsaved.keys()];
      }
    },
    /** @param {string} key */
    get(key) {
      try {
        return unsaved.has(key) ? (unsaved.get(key) ?? null) : window[name].getItem(key);
      } catch {
        return null;
      }
    },
    /**
     * Null removes the value. Without storage, it lasts until the next reload, and the result is false.
     * @param {string} key
     * @param {string | null} value
     */
    set(key, value) {
      try {
        if (value === null) window[name].removeItem(key);
        else window[name].setItem(key, value);
        unsaved.delete(key);
      } catch {
        unsaved.set(key, value);
      }
      return !unsaved.has(key);
    },
  };
}

export const browserStorage = storage("localStorage");
export const tabStorage = storage("sessionStorage");
