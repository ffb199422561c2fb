// How the cluster is, in words, and what is wrong with it.
import { $, el } from "./dom.js";
import { span } from "./format.js";
import { fill, mark, withCommands } from "./view.js";

const signs = { good: "✓", warning: "!", bad: "✗" };

export function showVerdict({ verdict, problems }) {
  tell(verdict.state, verdict.text);
  fill($("problems"), problems.map(problem));
  $("problems").hidden = !problems.length;
}

// tell shows one sentence, here and in the title: that is seen when another tab is open.
export function tell(state, text) {
  $("verdict").className = state;
  if ($("verdict-text").textContent !== text) $("verdict-text").textContent = text; // read aloud when new
  document.title = `${signs[state] ?? "?"} ${text} Fjord`;
}

function problem({ severity, text, fix, since }, i) {
  return el("li", {},
    severity === "error" ? mark("bad", "Error") : mark("warn", "Warning"),
    el("div", {},
      el("p", {}, text, since && el("span", { className: "dim" }, ` For ${span(since)}.`)),
      fix && el("p", { className: "fix" }, ...withCommands(fix, `fix ${i}`))));
}
