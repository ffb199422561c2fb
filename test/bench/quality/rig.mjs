// The servers, and hosts that each have a Chromium behind an emulated link.
import { execSync, spawn } from "node:child_process";
import { createHmac } from "node:crypto";
import { createSocket } from "node:dgram";
import { openSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { mediaFiles } from "./media.mjs";

const { CACHE, FJORD, LIVEKIT, CHROMIUM = "chromium" } = process.env;
const IP = "10.77.0.1";
const SECRET = "devsecretdevsecretdevsecretdevsecret";
const SITE = `http://${IP}:8000`;
const SCRATCH = "/run/netns/scratch"; // in memory, and gone with the run
const sh = (script) => execSync(script, { shell: "/bin/bash", stdio: ["ignore", "ignore", "inherit"] });
const NO_IPV6 = "sysctl -qw net.ipv6.conf.default.disable_ipv6=1";

/** Sets up the servers' network, the page, an endless download and upload, and the STUN server that LiveKit names to its clients. */
export function startSite() {
  sh(`set -e; mkdir -p /run/netns; mount -t tmpfs none /run/netns; mkdir ${SCRATCH}; ${NO_IPV6}; ip link set lo up
      ip link add v0 type veth peer name v1; ip addr add ${IP}/24 dev v0; ip link set v0 up; ip link set v1 up`);
  const scripts = { "/page.js": new URL("page.js", import.meta.url), "/screen.js": new URL("screen.js", import.meta.url), "/content.js": new URL("content.js", import.meta.url),
    "/livekit.js": `${CACHE}/node_modules/livekit-client/dist/livekit-client.esm.mjs`, "/fishjam.js": `${CACHE}/fishjam.js` };
  const chunk = Buffer.alloc(1 << 16);
  createServer((request, response) => {
    const { url } = request;
    if (url === "/upload") return request.resume();
    if (url === "/download") return response.on("drain", () => response.write(chunk)).write(chunk);
    response.setHeader("content-type", scripts[url] ? "text/javascript" : "text/html");
    response.end(scripts[url] ? readFileSync(scripts[url]) : "<!doctype html><body style='margin:0'>");
  }).listen(8000, IP);
  const stun = createSocket("udp4", (request, { address, port }) => {
    if (request.length < 20) return;
    const answer = Buffer.from([1, 1, 0, 12, ...request.subarray(4, 20), 0, 0x20, 0, 8, 0, 1, port >> 8, port & 255, ...address.split(".")]);
    [0x21, 0x12, 0x21, 0x12, 0xa4, 0x42].forEach((mask, i) => (answer[26 + i] ^= mask));
    stun.send(answer, port, address);
  }).bind(3478, IP);
}

function livekit(port, more) {
  return {
    start(log) {
      const config = `${SCRATCH}/${port}.yaml`;
      writeFileSync(config, `{port: ${port}, bind_addresses: [${IP}], keys: {devkey: ${SECRET}}, logging: {level: warn}, rtc: {tcp_port: ${port + 1},
        udp_port: ${port + 2}, use_external_ip: false, node_ip: ${IP}, stun_servers: ["${IP}:3478"]${more}}}`);
      return spawn(LIVEKIT, ["--config", config], { stdio: ["ignore", log, log] });
    },
    alive: `http://${IP}:${port}/`,
    async ticket(room, identity) {
      const part = (value) => Buffer.from(JSON.stringify(value)).toString("base64url");
      const body = `${part({ alg: "HS256", typ: "JWT" })}.${part({ iss: "devkey", sub: identity, exp: Math.round(Date.now() / 1000) + 3600, video: { roomJoin: true, room } })}`;
      return { client: "livekit", module: "/livekit.js", url: `ws://${IP}:${port}`, token: `${body}.${createHmac("sha256", SECRET).update(body).digest("base64url")}` };
    },
  };
}

function fjord(port, binary, env) {
  const post = (path, body) =>
    fetch(`http://${IP}:${port}${path}`, { method: "POST", headers: { authorization: "Bearer development", "content-type": "application/json" }, body: JSON.stringify(body) });
  return {
    pools: true,
    start: (log) =>
      spawn(binary, { cwd: SCRATCH, stdio: ["ignore", log, log], env: {
        ...process.env, ...env, FJ_SERVER_API_TOKEN: "development", FJ_IP: IP, FJ_PORT: port, FJ_HOST: `${IP}:${port}`, FJ_METRICS_PORT: port + 1, FJ_CHECK_ORIGIN: "false",
        FJ_WEBRTC_TURN_IP: IP, FJ_WEBRTC_TURN_LISTEN_IP: IP, FJ_WEBRTC_TURN_PORT_RANGE: `${port + 2}-${port + 2}`,
      } }),
    alive: `http://${IP}:${port}/livez`,
    async ticket(room, _identity, videoCodec) {
      await post("/room", { roomId: room, videoCodec }); // refused the second time
      const { data } = await (await post(`/room/${room}/peer`, { type: "webrtc", options: {} })).json();
      return { client: "fjord", module: `http://${IP}:${port}/client.js`, url: `ws://${IP}:${port}/socket/peer/websocket`, token: data.token };
    },
  };
}

/** Fjord with another client as the subscriber, which has no pool. `change` makes its ticket from that of Fjord's client. */
function viewedWith(port, change) {
  const server = fjord(port, FJORD);
  async function ticket(room, identity, videoCodec) {
    const own = await server.ticket(room, identity, videoCodec);
    return identity === "subscriber" ? { ...own, ...change(`${IP}:${port}`, room) } : own;
  }
  return { ...server, pools: false, ticket };
}

export const servers = {
  fjord: fjord(5002, FJORD),
  "fjord-livekit": { ...fjord(5022, FJORD, { FJ_LIVEKIT_KEYS: `devkey: ${SECRET}` }), pools: false, ticket: livekit(5022).ticket },
  "fjord-nodelay": fjord(5032, FJORD, { FJ_MAX_PLAYOUT_DELAY: "0" }),
  "fjord-nopool": { ...fjord(5042, FJORD), pools: false },
  "fjord-fishjam": viewedWith(5052, (host) => ({ client: "fishjam", module: "/fishjam.js", url: host })),
  "fjord-whep": viewedWith(5062, (host, room) => ({ client: "whep", module: undefined, url: `http://${host}/whep/${room}` })),
  other: fjord(5012, process.env.OTHER),
  livekit: livekit(7880, ""),
  "livekit-twcc": livekit(7890, ", congestion_control: {use_send_side_bwe: true, allow_pause: true}"),
};

export async function startServer(name, out) {
  const server = servers[name];
  server.process = server.start(openSync(`${out}/${name}.log`, "w"));
  for (let i = 0; i < 200; i++, await sleep(100)) if (await fetch(server.alive).catch(() => false)) return;
  throw new Error(`${name} does not start, see ${out}/${name}.log`);
}

/** Chromium, by its DevTools protocol on a pipe. */
function startBrowser(namespace, numbered) {
  const files = mediaFiles(CACHE, numbered);
  const { stdio } = spawn("ip", ["netns", "exec", namespace, CHROMIUM, "--headless", "--no-sandbox", "--remote-debugging-pipe", `--user-data-dir=${SCRATCH}/${namespace}`,
    "--disable-gpu", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-quic", "--disable-extensions",
    "--no-proxy-server", `--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE ${IP}`, `--unsafely-treat-insecure-origin-as-secure=${SITE}`,
    "--disable-features=LocalNetworkAccessChecks,WebRtcHideLocalIpsWithMdns", "--autoplay-policy=no-user-gesture-required", "--mute-audio", "--window-size=1280,900",
    "--use-fake-ui-for-media-stream", "--use-fake-device-for-media-stream", `--use-file-for-fake-video-capture=${files.video}`, `--use-file-for-fake-audio-capture=${files.audio}`,
    "about:blank"], { stdio: ["ignore", "ignore", "ignore", "pipe", "pipe"] });
  const waiting = new Map();
  let rest = "", id = 0;
  stdio[4].setEncoding("utf8").on("data", (text) => {
    const messages = (rest + text).split("\0");
    rest = messages.pop();
    for (const message of messages.map((m) => JSON.parse(m))) waiting.get(message.id ?? message.method)?.(message);
  });
  const answer = (key, what) => new Promise((resolve, reject) => {
    const timer = setTimeout(reject, 90_000, new Error(`Chromium does not answer: ${what}`));
    waiting.set(key, ({ error, result }) => {
      clearTimeout(timer);
      waiting.delete(key);
      if (error) reject(new Error(error.message));
      else resolve(result);
    });
  });
  const send = (method, params, sessionId) => {
    stdio[3].write(`${JSON.stringify({ id: ++id, method, params, sessionId })}\0`);
    return answer(id, method);
  };
  let session;
  return {
    /** Loads a fresh page. */
    async open() {
      if (!session) {
        const { targetId } = await send("Target.createTarget", { url: "about:blank" });
        session = (await send("Target.attachToTarget", { targetId, flatten: true })).sessionId;
        await send("Page.enable", {}, session);
      }
      await Promise.all([answer("Page.loadEventFired", "load"), send("Page.navigate", { url: SITE }, session)]);
    },
    /** Calls a function of page.js. */
    async call(name, ...args) {
      const expression = `import("/page.js").then((page) => page.${name}(...${JSON.stringify(args)}))`;
      const { result, exceptionDetails } = await send("Runtime.evaluate", { expression, awaitPromise: true, returnByValue: true }, session);
      if (exceptionDetails) throw new Error(`${name}: ${exceptionDetails.exception?.description ?? exceptionDetails.text}`);
      return result.value;
    },
  };
}

/** Host n is 10.78.n.2 in a namespace of its own, and can reach the servers only. Its camera may number its frames. */
export async function startHost(n, numbered) {
  const namespace = `host${n}`;
  const link = spawn("nice", ["-n", "-9", `${CACHE}/link`, `to${n}`, `eth${n}`], { stdio: ["pipe", "pipe", "inherit"], env: { ...process.env, GOMAXPROCS: 1 } });
  const lines = createInterface({ input: link.stdout })[Symbol.asyncIterator]();
  const tell = (command) => link.stdin.write(`${JSON.stringify(command)}\n`);
  await lines.next();
  sh(`set -e; ip netns add ${namespace}; ip netns exec ${namespace} ${NO_IPV6}; ip link set eth${n} netns ${namespace}
      ip link set to${n} up txqueuelen 5000; ip route add 10.78.${n}.2 dev to${n} src ${IP} congctl cubic
      ip -n ${namespace} -batch - <<< "link set lo up\naddr add 10.78.${n}.2/24 dev eth${n}\nlink set eth${n} up txqueuelen 5000\nroute add ${IP} dev eth${n} congctl cubic"`);
  const curl = (seconds, ...args) => spawn("ip", ["netns", "exec", namespace, "curl", "-s", "--noproxy", "*", "-o", "/dev/null", "-m", seconds, ...args], { stdio: "ignore" });
  return {
    ...startBrowser(namespace, numbered),
    shape: tell,
    async counters() {
      tell({ report: true });
      return JSON.parse((await lines.next()).value);
    },
    download: (seconds) => curl(seconds, `${SITE}/download`),
    upload: (seconds) => curl(seconds, "-H", "Expect:", "-T", "/dev/zero", `${SITE}/upload`),
  };
}
