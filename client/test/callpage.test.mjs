import assert from "node:assert/strict";
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { after, test } from "node:test";
import { pathToFileURL } from "node:url";

const listeners = {};
globalThis.addEventListener = (name, listener) => Object.assign(listeners, { [name]: listener });
globalThis.location = new URL("http://call.test/call");

// These modules import each other as if they were in one folder (see ../pages.mjs).
const folder = mkdtempSync(join(tmpdir(), "fjord-call-"));
after(() => rmSync(folder, { recursive: true }));
writeFileSync(join(folder, "package.json"), '{"type": "module"}');
for (const file of ["call/node.js", "client/api.js", "client/wire.js"]) {
  copyFileSync(new URL(`../../http/assets/${file}`, import.meta.url), join(folder, basename(file)));
}
const { followWebsocket, post } = await import(pathToFileURL(join(folder, "node.js")));

test("after the call, its recordings come from the last node, for a while and until that fails", async (t) => {
  t.mock.timers.enable({ apis: ["Date", "setTimeout"], now: 1e12 });

  let asked;
  let status = 200;
  t.mock.method(globalThis, "fetch", async (url) => {
    asked = url.startsWith("https:") ? new URL(url).host : "the page's name";
    return Response.json({ data: "done" }, { status });
  });
  const hostOf = (path) => post(path, {}).then(() => asked);
  const endCall = async () => {
    followWebsocket({ announcedHost: "192.0.2.3", state: { status: "connected" } });
    await post("/call/end", {});
    followWebsocket({ state: { status: "disconnected" } });
  };

  await endCall();
  assert.equal(await hostOf("/call/recordings"), "192.0.2.3");
  assert.equal(await hostOf("/call/join"), "the page's name");
  t.mock.timers.tick(10 * 60 * 1000);
  assert.equal(await hostOf("/call/recordings"), "the page's name");

  t.mock.timers.reset();
  const later = setTimeout;
  t.mock.method(globalThis, "setTimeout", (run, ms) => later(run, Math.min(ms, 100)));
  await endCall();
  status = 503;
  await assert.rejects(hostOf("/call/recordings"), { status });
  status = 200;
  assert.equal(await hostOf("/call/recordings"), "the page's name");
});

test("the call page's requests follow its websocket, unless its policy forbids that", async (t) => {
  const later = setTimeout;
  t.mock.method(globalThis, "setTimeout", (run, ms, event) => later(run, Math.min(ms, 100), event)); // each request leaves a timer of 15 s

  const asked = [];
  let respond = () => Response.json({ data: "done" });
  t.mock.method(globalThis, "fetch", async (url) => {
    asked.push(url.startsWith("https:") ? url : "the page's name");
    return respond(url);
  });
  const call = {};
  followWebsocket(call);

  await post("/call/info", {});
  call.announcedHost = "[2001:db8::3]";
  await post("/call/join", {});
  assert.deepEqual(asked.splice(0), ["the page's name", "https://[2001:db8::3]/call/join"]);

  // A request that has failed may have taken effect, so it is not repeated.
  respond = () => Promise.reject(new TypeError("reset"));
  await assert.rejects(post("/call/join", {}), { silent: true });
  assert.equal(asked.splice(0).length, 1);

  respond = (url) => {
    if (!url.startsWith("https:")) return Response.json({ data: "done" });
    setTimeout(listeners.securitypolicyviolation, 0, { disposition: "enforce", effectiveDirective: "connect-src", blockedURI: url });
    throw new TypeError("blocked");
  };
  assert.deepEqual([await post("/call/end", {}), await post("/call/end", {})], ["done", "done"]);
  assert.deepEqual(asked, ["https://[2001:db8::3]/call/end", "the page's name", "the page's name"]);
});
