// Lets a Go test drive our own pages in a headless browser (see browsers.mjs),
// with the requests and answers of bridge.mjs.
import { readFile } from "node:fs/promises";
import { createInterface } from "node:readline";
import { launch, require } from "./browsers.mjs";

const browser = await launch();

const timeout = 90_000; // ms; below callLimit in bridge_test.go

const pages = new Map(); // id → {page, console}
let last = 0;

const on = (page) => pages.get(page).page;

// smallCamera runs in each page. It gives 360p at 10 fps to a page that only prefers a size,
// and a small screen to one that names none: encoding the defaults takes most of a core.
function smallCamera() {
  if (!navigator.mediaDevices) return;
  const { getUserMedia, getDisplayMedia } = MediaDevices.prototype;
  MediaDevices.prototype.getUserMedia = function (constraints) {
    if (!constraints?.video?.width?.ideal) return getUserMedia.call(this, constraints);
    return getUserMedia.call(this, { ...constraints, video: { ...constraints.video, width: 640, height: 360, frameRate: 10 } });
  };
  MediaDevices.prototype.getDisplayMedia = function (options) {
    return getDisplayMedia.call(this, options?.video === true ? { ...options, video: { width: 640, height: 360, frameRate: 10 } } : options);
  };
}

// noteDroppedClicks runs in each page. Our pages stop a click at the document while its button is busy, or is one of a row and new in its place.
function noteDroppedClicks() {
  addEventListener("click", () => {
    globalThis.clickDropped = true;
    document.documentElement.addEventListener("click", () => (globalThis.clickDropped = false), { capture: true, once: true });
  }, { capture: true });
}

const pause = (ms) => new Promise((done) => setTimeout(done, ms));
const buttonOf = ({ page, name, nth }) => on(page).getByRole("button", { name, exact: true }).nth(nth ?? 0);

// untilTaken clicks until the page takes the click. If the page does not respond, the click has reloaded it.
async function untilTaken(page, click) {
  for (const end = Date.now() + timeout; Date.now() < end; await pause(200)) {
    await click();
    const dropped = await on(page).evaluate("globalThis.clickDropped").catch(() => false);
    if (!dropped) return;
  }
  throw new Error(`the page has dropped every click for ${timeout} ms`);
}

const fullSize = process.env.FJORD_SOAK === "1" || process.env.FJORD_SHOTS;

async function newTab(context, lines) {
  const page = await context.newPage();
  page.on("console", (message) => lines.push(`${message.type()}: ${message.text()}`));
  page.on("pageerror", (error) => lines.push(`uncaught: ${error.message}`));
  return page;
}

const operations = {
  async open({ url, width, height, touch = false, script }) {
    const context = await browser.newContext({ viewport: { width, height }, hasTouch: touch, isMobile: touch });
    context.setDefaultTimeout?.(timeout); // our Firefox driver has none
    if (!fullSize) await context.addInitScript(smallCamera);
    await context.addInitScript(noteDroppedClicks);
    if (script) await context.addInitScript(`(${script})()`);
    const lines = [];
    const page = await newTab(context, lines);
    const entry = { page, context, console: lines };
    await page.goto(url);
    pages.set(++last, entry);
    return last;
  },
  async frame({ page, selector }) { // the document of an iframe, as a page that can be filled, clicked and evaluated
    const frame = await (await on(page).waitForSelector(selector)).contentFrame();
    pages.set(++last, { page: frame, console: pages.get(page).console });
    return last;
  },
  fill: ({ page, selector, text }) => on(page).fill(selector, text, { timeout }),
  reload: ({ page }) => on(page).reload(),
  async reopen({ page }) { // closes the tab, and opens its address in a new one of the same browser
    const entry = pages.get(page);
    const url = entry.page.url();
    await entry.page.close();
    entry.page = await newTab(entry.context, entry.console);
    await entry.page.goto(url);
  },
  press: ({ page, key }) => on(page).keyboard.press(key),
  click: (target) => untilTaken(target.page, () => buttonOf(target).click({ timeout })),
  clickOnce: (target) => buttonOf(target).click({ timeout }),
  async doubleClick(target) { // with a user's pause, in which a response can arrive and move the buttons
    await operations.click(target);
    await pause(150);
    await on(target.page).mouse.down({ clickCount: 2 });
    await on(target.page).mouse.up({ clickCount: 2 });
  },
  goto: ({ page, url }) => on(page).goto(url).then(() => {}),
  async download({ page, name }) { // clicks a button, and returns the file that the browser saves
    const [file] = await Promise.all([on(page).waitForEvent("download", { timeout }), operations.click({ page, name })]);
    return { name: file.suggestedFilename(), text: await readFile(await file.path(), "utf8") };
  },
  evaluate: ({ page, code }) => on(page).evaluate(code),
  async shoot({ page, path, width, height, scheme }) {
    if (width) await on(page).setViewportSize({ width, height });
    if (scheme) await on(page).emulateMedia({ colorScheme: scheme });
    if (path) await on(page).screenshot({ path, fullPage: true });
    else await on(page).evaluate("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => done())))"); // resize handlers run
  },
  async shootElement({ page, path, selector }) {
    await on(page).locator(selector).screenshot({ path });
  },
  async scan({ page, selector }) { // reads a canvas with a QR code, a pixel for each module
    const red = await on(page).evaluate((selector) => {
      const canvas = document.querySelector(selector);
      return Array.from(canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height).data).filter((_, i) => i % 4 === 0);
    }, selector);
    const side = Math.sqrt(red.length), scale = 4, size = side * scale;
    const pixels = new Uint8ClampedArray(size * size * 4);
    for (let i = 0; i < pixels.length; i++) {
      const x = (i >> 2) % size, y = Math.floor((i >> 2) / size);
      pixels[i] = i % 4 === 3 ? 255 : red[Math.floor(y / scale) * side + Math.floor(x / scale)];
    }
    return require("jsqr")(pixels, size, size)?.data;
  },
  async axe({ page, scheme }) { // the violations of axe-core's rules
    await on(page).emulateMedia({ colorScheme: scheme });
    if (!(await on(page).evaluate("Boolean(globalThis.axe)"))) await on(page).evaluate(require("axe-core").source);
    return on(page).evaluate(async () => (await axe.run()).violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html} ${node.failureSummary}`)));
  },
  async freeze({ page }) { // as a browser does with a tab in the background
    const devtools = await pages.get(page).context.newCDPSession(on(page));
    for (const state of ["frozen", "active"]) await devtools.send("Page.setWebLifecycleState", { state });
  },
  console: ({ page }) => pages.get(page).console,
  async close({ page }) {
    const { context, console } = pages.get(page);
    await context?.close(); // a test may have closed it already
    pages.set(page, { console }); // for the checks at the end of the test
  },
};

const answer = (line) => process.stdout.write(`${JSON.stringify(line)}\n`);

async function serve({ id, op, ...rest }) {
  try {
    answer({ id, result: (await operations[op](rest)) ?? null });
  } catch (error) {
    answer({ id, error: String(error?.message ?? error) });
  }
}

answer({ id: 0, result: browser.version() });
for await (const line of createInterface({ input: process.stdin })) serve(JSON.parse(line));
await browser.close();
process.exit(0);
