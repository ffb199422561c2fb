// @ts-check
// The lobby's menu of languages. The server sends one language, so a choice loads the page again.
import { find } from "./elements.js";
import { storeName } from "./name.js";

const menu = find("language", HTMLSelectElement);

export function startLanguageMenu() {
  menu.value = document.documentElement.lang; // a browser may have restored another choice
  if (history.state?.choseLanguage) menu.focus();

  menu.onchange = () => {
    const address = new URL(location.href);
    address.searchParams.set("lang", menu.value);
    storeName();
    history.replaceState({ choseLanguage: true }, "", address);
    location.reload();
  };
}
