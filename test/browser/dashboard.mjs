// Lets a Go test drive our own pages in a headless browser (see browsers.mjs),
// with the requests and answers of bridge.mjs.
import { readFile } from "node:fs/promises";
import { createInterface } from "node:readline";
import { launch, require } from "./browsers.mjs";

const browser = await launch();

const pages = new Map(); // id → {page, console}
let last = 0;

const on = (page) => pages.get(page).page;

const operations = {
  async open({ url, width, height, scheme }) {
    const context = await browser.newContext({ viewport: { width, height }, colorScheme: scheme });
    const page = await context.newPage();
    const entry = { page, context, console: [] };
    page.on("console", (message) => entry.console.push(`${message.type()}: ${message.text()}`));
    page.on("pageerror", (error) => entry.console.push(`uncaught: ${error.message}`));
    await page.goto(url);
    pages.set(++last, entry);
    return last;
  },
  fill: ({ page, selector, text }) => on(page).fill(selector, text, { timeout: 20000 }),
  reload: ({ page }) => on(page).reload(),
  press: ({ page, key }) => on(page).keyboard.press(key),
  click: ({ page, name, nth }) => on(page).getByRole("button", { name, exact: true }).nth(nth ?? 0).click({ timeout: 20000 }),
  async download({ page, name }) { // clicks a button, and returns the file that the browser saves
    const [file] = await Promise.all([on(page).waitForEvent("download", { timeout: 20000 }), operations.click({ page, name })]);
    return { name: file.suggestedFilename(), text: await readFile(await file.path(), "utf8") };
  },
  evaluate: ({ page, code }) => on(page).evaluate(code),
  async shoot({ page, path, width, height, scheme }) {
    if (width) await on(page).setViewportSize({ width, height });
    if (scheme) await on(page).emulateMedia({ colorScheme: scheme });
    await on(page).screenshot({ path, fullPage: true });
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
  console: ({ page }) => pages.get(page).console,
  async close({ page }) {
    await pages.get(page).context.close();
    pages.delete(page);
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
