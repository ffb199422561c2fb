// The nodes, and why they are as they are.
import { $, el } from "./dom.js";
import { count, span } from "./format.js";
import { may, request } from "./session.js";
import { action, fill, guarded, mark, say, unfold, withCommands } from "./view.js";

const kinds = { up: "good", draining: "warn", drained: "dim", left: "dim", down: "bad", silent: "bad" };

const drainCommands = [
  ["Where rooms span nodes, move its calls and stop it", "--move --wait"],
  ["Wait until its calls have ended, and keep it running", "--stay --wait"],
  ["Remove it for good, and copy its recordings to other nodes", "--remove --copy"],
  ["Cancel a drain", "--undo"],
];

// drainHelp is only for a node that says how a command finds it.
function drainHelp({ node, drainFlags }) {
  if (!drainFlags) return "";
  const command = ([purpose, flags]) => el("p", {}, ...withCommands(`${purpose}: \`fjord drain ${flags} ${drainFlags}\``, `drain ${node} ${flags}`));
  return unfold(`drain ${node}`, "Restart or remove", el("p", {}, "Run these on the node's machine. A draining node takes no new rooms."), ...drainCommands.map(command));
}

export function showNodes({ nodes, links }, refresh) {
  fill($("nodes"), nodes.map((n) => node(n, links.filter((l) => l.to === n.node && l.detail), refresh)));
}

function node(n, troubles, refresh) {
  const reasons = [n.detail, ...troubles.map((l) => `${l.from}: ${l.detail}`)].filter(Boolean);
  return el("li", {},
    mark(kinds[n.state] ?? "dim", n.state),
    el("div", { className: "name" },
      el("b", {}, n.node || "This node"), n.here && n.node ? " (this node)" : "",
      n.cordoned ? " " : "", n.cordoned ? mark("warn", "cordoned") : "",
      el("div", { className: "dim" }, [n.kind === "fjord" ? "" : n.kind, n.release, n.address].filter(Boolean).join(" · "))),
    el("span", {}, n.since ? `for ${span(n.since)}` : ""),
    el("span", { className: "load" }, el("span", {}, load(n)), cordonButton(n, refresh)),
    reasons.length ? unfold(`why ${n.node}`, "Why", ...Array.from(new Set(reasons), (r) => el("p", {}, r))) : "",
    drainHelp(n));
}

// cordonButton is omitted without a cluster.
function cordonButton({ node, kind, state, cordoned }, refresh) {
  if (!may.change || !node || (!cordoned && (kind === "other" || state !== "up"))) return "";
  const label = cordoned ? "Undo cordon" : "Cordon";
  const button = action(`cordon ${node}`, label, () => guarded(async () => {
    const status = await request(cordoned ? "DELETE" : "POST", `/cluster/nodes/${encodeURIComponent(node)}/cordon`);
    say([`${node} ${status.cordoned ? "gets no new rooms" : "gets new rooms again"}.`, ...status.warnings].join(" "));
    await refresh();
  }), "small");
  button.ariaLabel = `${label} ${node}`;
  return button;
}

function load({ state, rooms, peers, forwardedTracks, moves }) {
  if (state === "silent") return "does not respond, load unknown";
  if (moves) return `${count(moves.moved, "peer")} moved, ${moves.left} left${moves.failed ? `, ${count(moves.failed, "failed attempt")}` : ""}`;
  const known = [[rooms, "room"], [peers, "peer"], [forwardedTracks, "forwarded track"]].filter(([n]) => (n ?? null) !== null);
  return known.map(([n, what]) => count(n, what)).join(", ") || (state === "up" ? "load unknown" : "");
}
