// The last 30 minutes as graphs, and as a table.
import { chart, steps } from "./chart.js";
import { $, el } from "./dom.js";
import { clock, figure, whole } from "./format.js";
import { names, picture, renew } from "./history.js";
import { fill, showMissing } from "./view.js";

// Each graph: its title and unit, what a value is multiplied by, the least top of its axis,
// and its lines, by the name of the series and the word that tells them apart.
const graphs = [
  { title: "Peers", unit: "", factor: 1, least: 3, integers: true, lines: { peers: "" } },
  { title: "Traffic", unit: "Mbit/s", factor: 1e-6, least: 1, lines: { bitsIn: "in", bitsOut: "out" } },
  { title: "Packet loss", unit: "%", factor: 100, least: 1, lines: { lossIn: "in", lossOut: "out" } },
  { title: "Forwarding delay, 99th percentile", unit: "ms", factor: 1000, least: 1, lines: { delayP99: "" } },
  { title: "CPU", unit: "cores", factor: 1, least: 0.3, lines: { cpu: "" } },
];
const happened = { started: "started", draining: "began to drain", undrained: "takes rooms again" };
const height = 150; // px

let drawn = []; // {chart, show}, to point at one time in all

export async function refreshGraphs() {
  showMissing("graphs-missing", "Figures", await renew());
  draw();
}

export function startGraphs() {
  $("graphs-of").onchange = draw;
  new ResizeObserver(() => $("graphs").clientWidth !== draw.width && draw()).observe($("graphs"));
  $("graphs").onpointerleave = () => point(null);
}

function draw() {
  choices();
  const p = picture($("graphs-of").value);
  draw.width = $("graphs").clientWidth;
  if (!p || !draw.width) return;
  drawn = [];
  $("graphs").replaceChildren(...graphs.map((g) => figureOf(g, p)));
  const width = $("graphs").querySelector("figure > div").clientWidth;
  drawn.forEach((d) => d.place(width));
  fill($("graphs-marks"), p.marks.map((m) => el("li", {}, `${clock(m.at)} ${m.node} ${happened[m.what] ?? m.what}`)));
  fill($("graphs-table"), table(p));
}

function choices() {
  const list = ["", ...names()];
  const select = $("graphs-of");
  if (list.join() === Array.from(select.options, (o) => o.value).join()) return;
  const chosen = select.value;
  select.replaceChildren(...list.map((name) => el("option", { value: name }, name || "all nodes")));
  select.value = list.includes(chosen) ? chosen : "";
  select.parentElement.hidden = list.length < 3;
}

function figureOf({ title, unit, factor, least, integers, lines }, p) {
  const series = Object.entries(lines).map(([name, word], i) => ({ word, kind: i ? "second" : "first", values: p.values[name].map((v) => (v ?? null) === null ? null : v * factor) }));
  const known = series.flatMap((s) => s.values).filter((v) => v !== null);
  const now = el("span", { className: "figures" });
  const holder = el("div");
  const show = (i) => now.replaceChildren(...series.flatMap((s) => [
    el("span", { className: `key ${s.kind}` }, s.word && `${s.word} `, el("b", {}, figure(s.values[i]))), " "]), unit);
  const last = p.times.length - 1;
  const place = (width) => {
    const top = Math.max(least, ...known);
    const c = chart({ width, height, times: p.times, lines: series, ticks: steps(top, integers), marks: p.marks, label: summary(title, unit, series) });
    c.svg.onpointermove = (e) => point(c.nearest(e.offsetX));
    holder.replaceChildren(c.svg);
    entry.point = c.point;
  };
  const entry = { place, show: (i) => show(i ?? last), point() {} };
  drawn.push(entry);
  show(last);
  return el("figure", {}, el("figcaption", {}, el("span", {}, title), now), holder);
}

function point(i) {
  for (const d of drawn) {
    d.point(i);
    d.show(i);
  }
}

// summary is a graph in words.
function summary(title, unit, series) {
  const parts = series.map(({ word, values }) => {
    const known = values.filter((v) => v !== null);
    if (!known.length) return `${word} not known`;
    return `${word} ${figure(known.at(-1))} ${unit} now, between ${figure(Math.min(...known))} and ${figure(Math.max(...known))} in the last 30 minutes`;
  });
  return `${title}: ${parts.join("; ")}`.replace(/ +/g, " ");
}

// table has a row for every five minutes.
function table(p) {
  const columns = graphs.flatMap((g) => Object.entries(g.lines).map(([name, word]) => ({ ...g, name, head: [g.title, word, g.unit && `(${g.unit})`].filter(Boolean).join(" ") })));
  const every = Math.round((p.times.length - 1) / 6);
  const rows = p.times.map((time, i) => [time, i]).filter(([, i]) => i % every === 0);
  return [
    el("tr", {}, el("th", { scope: "col" }, "Time"), ...columns.map((c) => el("th", { scope: "col" }, c.head))),
    ...rows.map(([time, i]) => el("tr", {}, el("th", { scope: "row" }, clock(time)), ...columns.map((c) => {
      const v = p.values[c.name][i] ?? null;
      return el("td", {}, c.integers ? whole(v) : figure(v === null ? null : v * c.factor));
    }))),
  ];
}
