// Runs each scenario with each server, round after round. Started by run.sh.
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { disturbed, figures, report } from "./figures.mjs";
import { CAMERA } from "./media.mjs";
import { servers, startHost, startServer, startSite } from "./rig.mjs";

const { SERVERS = "fjord livekit", ROUNDS = 1, SEED = 1, POOL, OUT = `${tmpdir()}/fjord-quality`, SCENARIOS = new URL("scenarios.json", import.meta.url) } = process.env;
const scenarios = JSON.parse(readFileSync(SCENARIOS));
const chosen = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(scenarios).filter((name) => !scenarios[name].extra);
for (const name of chosen) if (!scenarios[name]) throw new Error(`There is no scenario ${name}, only ${Object.keys(scenarios).join(", ")}.`);
const CALL_PAGE_POOL = { audio: 5, video: 17 };
const cpuTicks = () => readFileSync("/proc/stat", "utf8").split("\n")[0].split(/ +/).slice(1, 9).map(Number);

/** One call: the publisher joins, then the subscriber; two seconds after it has the full resolution, the network turns bad. */
async function call(hosts, name, server, seed) {
  const scenario = scenarios[name], { on = "subscriber", rtt = 80, seconds, steps = [], tile, adaptive, talks, codec, svc, screen, others, first } = scenario;
  const room = `${name}-${seed}`, camera = { ...CAMERA, ...scenario.camera, ...(screen && { height: 720 }) };
  const meeting = others !== undefined, { pools } = servers[server];
  const pool = pools && (meeting ? CALL_PAGE_POOL : POOL && { audio: 1, video: 1 });
  const crowded = meeting && pools; // the others only compete for the slots of a pool
  const roles = ["publisher", "subscriber", ...(screen || crowded ? ["strong"] : [])];
  if (roles.includes("strong")) hosts.strong ??= await startHost(3); // a second viewer or the other participants, whose link stays wide
  const shape = (role, { down, up }) => {
    const full = (changes) => changes && { delay: role === on ? rtt / 2 : 10, kbps: 20_000, queue: 200, ...changes };
    hosts[role].shape({ seed, down: full(down), up: full(up) });
  };
  const tickets = {};
  await Promise.all(roles.map(async (role) => {
    hosts[role].shape({ down: {}, up: {} });
    await hosts[role].open();
    tickets[role] = await servers[server].ticket(room, role, codec);
    await hosts[role].call("load", tickets[role]);
    shape(role, { down: {}, up: {} });
  }));
  const subscribe = () =>
    hosts.subscriber.call("join", tickets.subscriber, { tileHeight: tile ?? Math.max(CAMERA.height, camera.height), adaptive, talks, pool, meeting, ages: Boolean(screen) });
  const publish = () => hosts.publisher.call("join", tickets.publisher, { camera, adaptive, codec, svc, screen, meeting, ownLadder: !!scenario.camera });
  const attend = async () => hosts.strong.call("attend", await Promise.all(Array.from({ length: others }, (_, i) => servers[server].ticket(room, `other${i}`))));

  // In a meeting, the publisher's audio and video get a synchronized pair of slots only if it comes before the others.
  const order = !crowded ? [publish] : first ? [subscribe, publish, attend] : [attend, subscribe, publish];
  for (const [i, join] of order.entries()) {
    if (i === 2) await sleep(2000);
    await join();
  }
  await hosts.publisher.call("reach", camera.height - 4, scenario.camera ? 5000 : 20_000);
  if (screen) await hosts.strong.call("join", tickets.strong, { tileHeight: camera.height });
  if (!crowded) await subscribe();
  await hosts.subscriber.call("reach", (tile ?? camera.height) - 4, scenario.camera ? 3000 : 10_000);
  await sleep(1000 * (scenario.wait ?? 2));
  await Promise.all(roles.map((role) => hosts[role].call("sample")));
  const from = Date.now(), before = cpuTicks();
  if (scenario.download) hosts[on].download(seconds);
  if (scenario.upload) hosts[on].upload(seconds);
  for (const step of steps) await sleep(from + 1000 * step.at - Date.now()).then(() => shape(on, step));
  if (screen) await hosts.publisher.call("change");
  await sleep(from + 1000 * seconds - Date.now());
  const ticks = cpuTicks().map((n, i) => n - before[i]);
  const record = { scenario, top: camera.height, from, to: Date.now(), links: {} };
  if (screen) writeFileSync(`${OUT}/${name}-${server}-${seed}.png`, await hosts.subscriber.call("picture"), "base64");
  await Promise.all(roles.map(async (role) => {
    record.links[role] = await hosts[role].counters();
    record[role] = await hosts[role].call("leave");
  }));
  writeFileSync(`${OUT}/${name}-${server}-${seed}.json`, JSON.stringify(record));
  return { scenario: name, server, seed, ...figures(record), idle: (100 * ticks[3]) / ticks.reduce((a, b) => a + b) };
}

mkdirSync(OUT, { recursive: true });
writeFileSync(`${OUT}/figures.jsonl`, "");
startSite();
const names = SERVERS.split(" "), results = [], queue = [];
await Promise.all(names.map((name) => startServer(name, OUT)));
for (let seed = +SEED; seed < +SEED + +ROUNDS; seed++) {
  for (const name of chosen) for (const server of seed % 2 ? names : names.toReversed()) queue.push([name, server, seed]);
}
const hosts = { publisher: await startHost(1, chosen.some((name) => "others" in scenarios[name])), subscriber: await startHost(2) };
let failed = 0;
for (const next of queue) {
  try {
    const result = await call(hosts, ...next);
    results.push(result);
    appendFileSync(`${OUT}/figures.jsonl`, `${JSON.stringify(result, (_, v) => (typeof v === "number" ? +v.toFixed(2) : v))}\n`);
    console.error(`${next.join(" ")}: ${result.timeline}${disturbed(result) ? " (the machine was too busy)" : ""}`);
  } catch (error) {
    failed++;
    console.error(`${next.join(" ")}: ${error.message}`);
  }
}
const subject = names.find((name) => name.startsWith("fjord")) ?? "fjord";
const peer = names.find((name) => !name.startsWith("fjord")), behind = report(results, scenarios, subject, peer);
if (failed) console.log(`${failed} calls failed`);
else if (peer) console.log(behind.length ? `Fjord is behind (${subject}/${peer}): ${behind.join(", ")}` : `Fjord is nowhere behind ${peer}`);
process.exit(failed ? 2 : behind.length ? 1 : 0);
