// The rules of the call page's visits, in tabs that share a browser's storage and locks.
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { after, test } from "node:test";
import { pathToFileURL } from "node:url";

const MODULES = ["visit", "invitation", "remembered", "tablock", "node"]
  .map((name) => `call/${name}.js`)
  .concat("client/api.js", "client/wire.js", "client/storage.js");
const DAY_MS = 24 * 60 * 60 * 1000;

const root = mkdtempSync(join(tmpdir(), "fjord-visit-"));
after(() => rmSync(root, { recursive: true }));
writeFileSync(join(root, "package.json"), '{"type": "module"}');

const readSource = (path) => readFileSync(new URL(`../../${path}`, import.meta.url), "utf8");

class Storage {
  constructor(values) {
    Object.assign(this, values);
  }
  getItem(key) {
    return this[key] ?? null;
  }
  setItem(key, value) {
    this[key] = value;
  }
  removeItem(key) {
    delete this[key];
  }
}

/** A browser and its server. `voided` has the tokens that have given up their pass, and `refusals` a status for each path. */
class Browser {
  locks = new Map();
  voided = new Set();
  refusals = {};
  issued = 0;

  constructor(info = {}, stored = {}) {
    this.info = { room: "first", lastEnd: 0, ...info };
    this.storage = new Storage(stored);
  }

  respond(path, { name, token, muted }) {
    if (this.refusals[path]) return Response.json({}, { status: this.refusals[path] });
    if (path === "/call/leave") this.voided.add(token);
    if (path !== "/call/join") return Response.json({ data: this.info });
    return Response.json({ data: { token: `${name} ${++this.issued}${muted ? " muted" : ""}`, peer: { id: String(this.issued) } } });
  }

  globalsOf(sessionStorage, link) {
    const locks = {
      query: async () => ({ held: [...this.locks.keys()].map((name) => ({ name })) }),
      request: async (name, _options, use) => {
        if (this.locks.has(name)) return use(null);
        this.locks.set(name, sessionStorage);
        await use({});
        this.locks.delete(name);
      },
    };
    return {
      window: { localStorage: this.storage, sessionStorage },
      location: new URL(`https://call.test/call#${link}`),
      navigator: { locks, sendBeacon() {} },
      fetch: async (url, { body }) => this.respond(new URL(url).pathname, JSON.parse(body)),
      setTimeout: (run, ms) => setTimeout(run, ms).unref(),
      addEventListener() {},
    };
  }

  /** Each tab has its own copy of the modules. `stored` is the storage of a tab that is reloaded, restored or duplicated. */
  async open(stored = {}, link = "the-guests-link") {
    const [folder, storage] = [mkdtempSync(join(root, "tab-")), new Storage(stored)];
    globalThis.nextTab = this.globalsOf(storage, link);
    for (const file of MODULES) {
      const source = `const { ${Object.keys(nextTab)} } = nextTab;${readSource(`http/assets/${file}`)}`;
      writeFileSync(join(folder, basename(file)), source);
    }

    const visit = await import(pathToFileURL(join(folder, "visit.js")));
    const { loadInfo, chatKey } = await import(pathToFileURL(join(folder, "invitation.js")));
    const refresh = () => loadInfo().then(visit.followVisit);
    await refresh();

    return {
      ...visit,
      storage,
      refresh,
      chat: () => storage.getItem(chatKey),
      write: (text) => storage.setItem(chatKey, text),
      name: () => storage.getItem("call name"),
      enter: async (name) => {
        storage.setItem("call name", name);
        const { token } = await visit.credentials(name);
        visit.noteEntry();
        return token;
      },
      close: () => {
        for (const [name, holder] of this.locks) if (holder === storage) this.locks.delete(name);
        return storage;
      },
    };
  }

  /** Returns a tab in which Ana has the token "Ana 1" and a chat. */
  async withAna() {
    const tab = await this.open();
    await tab.enter("Ana");
    tab.write("her result");
    return tab;
  }
}

const assertLacks = (storage, text) => assert.doesNotMatch(JSON.stringify(storage), new RegExp(text));

test("a reload keeps the visit, and a new tab offers it once its own tab has closed", async () => {
  const browser = new Browser();
  const reloaded = await browser.open((await browser.withAna()).close());
  assert.equal(await reloaded.offeredName(), undefined);
  assert.deepEqual([await reloaded.enter("Ana"), reloaded.chat()], ["Ana 1", "her result"]);

  const next = await browser.open();
  assert.equal(await next.offeredName(), undefined);
  reloaded.close();
  assert.deepEqual([await next.offeredName(), next.needsName(), next.chat()], ["Ana", true, null]);
  assert.deepEqual([await next.enter("Ana"), next.visitBegan(), browser.voided.size], ["Ana 1", reloaded.visitBegan(), 0]);
});

test("another name in a new tab ends the closed tab's visit, also for a restored copy of that tab", async () => {
  const browser = new Browser();
  const closed = (await browser.withAna()).close();
  assert.equal(await (await browser.open()).enter("Ben"), "Ben 2");
  assert.deepEqual([...browser.voided], ["Ana 1"]);
  assertLacks(browser.storage, "Ana");

  assertLacks((await browser.open(closed)).storage, "Ana|her result");
});

test("another name in the same tab is another visit, but a refused one ends nothing", async () => {
  const browser = new Browser();
  const tab = await browser.withAna();
  browser.refusals["/call/join"] = 423;
  await assert.rejects(tab.enter("Anna"), { status: 423 });
  assert.deepEqual([await tab.enter("Ana"), tab.chat(), browser.voided.size], ["Ana 1", "her result", 0]);

  browser.refusals = {};
  assert.deepEqual([await tab.enter("Ben"), tab.chat(), tab.name(), [...browser.voided]], ["Ben 2", null, "Ben", ["Ana 1"]]);
});

test("another name in a duplicated tab leaves the original alone", async () => {
  const browser = new Browser();
  const original = await browser.withAna();
  const copy = await browser.open(original.storage);
  assert.deepEqual([await copy.enter("Ben"), copy.chat(), browser.voided.size], ["Ben 2", null, 0]);

  await original.refresh();
  assert.deepEqual([await original.enter("Ana"), original.chat()], ["Ana 1", "her result"]);
});

for (const cause of ["left", "denied", "over"]) {
  for (const host of [false, true]) {
    test(`a visit that is ${cause} leaves no chat and no offer, and ${host ? "a host's name" : "no name"}`, async () => {
      const browser = new Browser({ host });
      const tab = await browser.withAna();
      tab.endVisit(cause);
      await tab.hasLeft();
      assert.deepEqual([tab.chat(), tab.name(), tab.needsName()], [null, host ? "Ana" : null, true]);
      assert.equal(browser.voided.has("Ana 1"), cause === "left");

      const next = await browser.open();
      assert.deepEqual([await next.offeredName(), next.needsName()], [undefined, true]);
      assert.equal(await next.enter("Ben"), host || cause === "denied" ? "Ana 1" : "Ben 2");
    });
  }
}

test("only the first visit, and a nameless one that continues, need no name", async () => {
  const tab = await new Browser().open();
  assert.equal(tab.needsName(), false);
  await tab.enter("Guest");
  assert.equal(tab.needsName(), false);
  tab.endVisit("over");
  assert.equal(tab.needsName(), true);
});

test("after a mistaken Leave, the same name has its token again in that tab only", async () => {
  const browser = new Browser();
  const tab = await browser.withAna();
  tab.endVisit("left");
  assertLacks(browser.storage, "Ana");
  assert.deepEqual([await tab.enter("Ana"), tab.chat()], ["Ana 1", null]);
});

test("the end of its meeting ends a visit, in an open tab and in a closed one", async () => {
  const browser = new Browser();
  const open = await browser.withAna();
  const closed = await browser.open();
  await closed.enter("Ben");
  closed.close();

  browser.info.lastEnd = 7;
  await open.refresh();
  assert.equal(await (await browser.open()).offeredName(), undefined);
  assertLacks([open.storage, browser.storage], "Ana|Ben|her result");
});

test("a refused link, and a day, end the visit of a closed tab", async (t) => {
  const [refused, aged] = [new Browser(), new Browser()];
  for (const browser of [refused, aged]) (await browser.withAna()).close();
  (await refused.open()).endRefusedVisits();

  t.mock.timers.enable({ apis: ["Date"], now: Date.now() + DAY_MS });
  await aged.open({}, "another-link");
  assertLacks([refused.storage, aged.storage], "Ana");
});

test("a mute holds for the next visit, whose token has lost its pass and its earlier messages", async (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: 1e12 });
  const browser = new Browser();
  const muted = await browser.withAna();
  muted.noteMute(true);
  muted.close();
  t.mock.timers.tick(1000);

  const next = await browser.open();
  browser.refusals["/call/leave"] = 503;
  await assert.rejects(next.enter("Ben"), { status: 503 });

  browser.refusals = {};
  assert.deepEqual([await next.enter("Ben"), [...browser.voided], next.visitBegan()], ["Ana 1", ["Ana 1"], 1e12 + 1000]);
  assert.equal(next.hasBorrowedToken(), true);

  next.stopWaiting();
  assert.deepEqual([await next.enter("Ben"), next.hasBorrowedToken()], ["Ben 2", false]);
});

test("in a waiting room, a muted token waits only under its own name, and another name joins muted", async () => {
  for (const [name, token] of Object.entries({ Ana: "Ana 1", Ben: "Ben 2 muted" })) {
    const browser = new Browser({ waitingRoom: true });
    const muted = await browser.withAna();
    muted.noteMute(true);
    muted.endVisit("left");
    muted.close();
    assert.equal(await (await browser.open()).enter(name), token);
  }
});

test("a token that arrives after the visit's end is dropped", async () => {
  const tab = await new Browser().withAna();
  const renewal = tab.renewCredentials();
  tab.endVisit("over");
  assert.equal(await renewal, null);
  assertLacks(tab.storage, "Ana");
});

test("the stored forms open with their visits and mutes", async (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: 1000 }); // when the samples' tokens were valid
  const offers = { "call-storage-0": "Guest", "call-storage-1": "Guest", "call-storage-2": undefined, "call-storage-3": "Ana" };

  for (const [format, offer] of Object.entries(offers)) {
    const browser = new Browser({}, JSON.parse(readSource(`testdata/formats/${format}/localStorage.json`)));
    const tab = await browser.open({}, "guests-of-the-first-room");
    assert.equal(await tab.offeredName(), offer, format);

    const isMuted = ["call-storage-2", "call-storage-3"].includes(format);
    assert.equal(await tab.enter("Ben"), isMuted ? "an-expired-peer-token" : "Ben 1", format);
  }
});

test("a tab of 0.10.0 continues its visit after a reload", async () => {
  const stored = JSON.parse(readSource("testdata/formats/call-storage-1/localStorage.json"));
  const tab = await new Browser().open({ ...stored, "call name": "Ana " }, "guests-of-the-first-room");
  tab.write("her result");
  assert.deepEqual([await tab.enter("Ana"), tab.chat()], ["an-expired-peer-token", "her result"]);
});
