// @ts-check
// Opens and closes the side panels, one at a time.
import { byId, make, setSymbol } from "./elements.js";
import { t } from "./texts.js";

/** @typedef {"participants" | "chat" | "host"} Panel */

/** @type {Panel[]} */
const panels = ["participants", "chat", "host"];

/** @param {Panel} [open] */
export function openPanel(open) {
  for (const name of panels) {
    byId(name).hidden = name !== open;
    byId(`show-${name}`).ariaExpanded = String(name === open);
  }
}

/** @param {() => void} changed */
export function startPanels(changed) {
  for (const name of panels) {
    const [panel, button] = [byId(name), byId(`show-${name}`)];
    button.onclick = () => {
      openPanel(panel.hidden ? name : undefined);
      changed();
      const input = panel.querySelector("form:not([hidden]) textarea");
      if (!panel.hidden) (input instanceof HTMLElement ? input : byId(`${name}-title`)).focus();
    };

    const close = () => {
      openPanel();
      changed();
      button.focus();
    };
    const closer = make("button", { type: "button", className: "close", onclick: close });
    setSymbol(closer, "remove", t("closePanel"));
    byId(`${name}-title`).after(closer);
    panel.onkeydown = ({ key, isComposing }) => {
      if (key === "Escape" && !isComposing) close();
    };
  }
  openPanel();
}
