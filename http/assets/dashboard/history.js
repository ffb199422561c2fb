// The last 30 minutes of every node, kept up to date with what is new.
import { request } from "./session.js";

const length = 30 * 60; // s
const overlap = 120; // s that are asked for again: nodes may answer late
const sums = ["peers", "rooms", "bitsIn", "bitsOut", "cpu"];
const losses = { lossIn: "bitsIn", lossOut: "bitsOut" }; // and the traffic that they are a share of

let step = 10; // s between two values
const nodes = new Map(); // name → {values: slot → {peers, …}, marks}; a slot is a time in steps

export const names = () => [...nodes.keys()].sort();

const slotOf = (time) => Math.round(Date.parse(time) / 1000 / step);
const newest = () => Math.max(...Array.from(nodes.values(), (n) => n.last));

// renew asks for what is new, and for everything when a node has come or come back.
// It returns the nodes that have not responded.
export async function renew() {
  const after = nodes.size ? new Date((newest() * step - overlap) * 1000).toISOString() : "";
  let answer = await request("GET", `/cluster/history${after && `?after=${after}`}`);
  if (after && answer.nodes.some((n) => !nodes.get(n.node)?.fresh)) answer = await request("GET", "/cluster/history");
  step = answer.step;
  for (const n of nodes.values()) n.fresh = false;
  answer.nodes.forEach(keep);
  for (const [name, n] of nodes) if (n.last < newest() - length / step) nodes.delete(name);
  return answer.missingNodes;
}

function keep({ node, start, series, marks }) {
  const known = nodes.get(node) ?? { values: new Map(), marks: new Map() };
  nodes.set(node, known);
  const first = slotOf(start);
  const size = Math.max(0, ...Object.values(series).map((s) => s.length));
  for (let i = 0; i < size; i++) known.values.set(first + i, Object.fromEntries(Object.entries(series).map(([name, s]) => [name, s[i]])));
  for (const m of marks ?? []) known.marks.set(`${m.at} ${m.what}`, { ...m, node });
  known.last = Math.max(known.last ?? 0, first + size - 1);
  known.fresh = true;
  for (const slot of known.values.keys()) if (slot < known.last - length / step) known.values.delete(slot);
}

// picture is the half hour of one node, or of all ("") added up: {times, marks, values}, in
// which a series is as long as times, and null where nothing is known.
export function picture(node) {
  const chosen = node ? [nodes.get(node)].filter(Boolean) : [...nodes.values()];
  if (!chosen.length) return null;
  // The end is the newest time of which all have told that still do.
  const end = Math.min(...chosen.map((n) => n.last).filter((last) => last > newest() - 4), newest());
  const slots = Array.from({ length: length / step + 1 }, (_, i) => end - length / step + i);
  const begin = slots[0] * step * 1000;
  const marks = chosen.flatMap((n) => [...n.marks.values()]).filter((m) => Date.parse(m.at) >= begin);
  const points = slots.map((slot) => together(chosen.map((n) => n.values.get(slot)).filter(Boolean)));
  return {
    times: slots.map((slot) => slot * step * 1000),
    marks: marks.sort((a, b) => Date.parse(a.at) - Date.parse(b.at)),
    values: Object.fromEntries([...sums, ...Object.keys(losses), "delayP99"].map((name) => [name, points.map((p) => p[name])])),
  };
}

// together adds up what nodes say of one time. Loss is that of all traffic, delay the worst.
function together(points) {
  const all = {};
  const known = (name) => points.filter((p) => (p[name] ?? null) !== null);
  const sum = (list, of) => list.reduce((total, p) => total + of(p), 0);
  for (const name of sums) all[name] = known(name).length ? sum(known(name), (p) => p[name]) : null;
  for (const [loss, traffic] of Object.entries(losses)) {
    const list = known(loss);
    const total = sum(list, (p) => p[traffic] ?? 0);
    all[loss] = !list.length ? null : total ? sum(list, (p) => p[loss] * (p[traffic] ?? 0)) / total : 0;
  }
  all.delayP99 = known("delayP99").length ? Math.max(...known("delayP99").map((p) => p.delayP99)) : null;
  return all;
}
