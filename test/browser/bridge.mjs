// Lets a Go test drive pages of a headless browser (see browsers.mjs): requests
// come as lines of JSON on standard input, {id, op, …}, and answers go to standard
// output as {id, result} or {id, error}. The end of the input ends the browser.
import { createServer } from "node:http";
import { networkInterfaces } from "node:os";
import { createInterface } from "node:readline";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { launch, modules, require } from "./browsers.mjs";
import { slowdowns } from "./slowdown.mjs";

const esbuild = require("esbuild");

const packages = {
  fjord: fileURLToPath(new URL("../../http/assets/client/fjord.js", import.meta.url)),
  "ts-client-0.5.0": "@fishjam-dev/ts-client", "ts-client-sdk-0.4.0": "sdk040", "ts-client-sdk-0.2.2": "sdk022",
};

// bundle makes one script of the page's program and a client SDK, given by name or by path.
async function bundle(program, sdk) {
  // Both folders have React, of which a page must get one copy.
  const nodePaths = [join(sdk === "livekit-client" ? join(modules, "../livekit") : modules, "node_modules")];
  const built = await esbuild.build({
    entryPoints: [fileURLToPath(new URL(program, import.meta.url))], bundle: true, write: false, format: "iife", jsx: "automatic",
    nodePaths, alias: { sdk: packages[sdk] ?? sdk }, logLevel: "silent",
  });
  return built.outputFiles[0].text;
}

const scripts = new Map(); // program and SDK → promise of their script
const script = (program, sdk) => {
  const key = `${program} ${sdk}`;
  if (!scripts.has(key)) scripts.set(key, bundle(program, sdk));
  return scripts.get(key);
};

// Pages come from a server: only a trustworthy origin may use the camera.
const server = createServer((_, response) => {
  response.setHeader("content-type", "text/html; charset=utf-8");
  response.end("<!doctype html><title>peer</title><body></body>");
});
// Firefox gathers candidates only in the address family of the page's server.
const external = Object.values(networkInterfaces()).flat().filter((a) => !a.internal && !a.scopeid);
const onlyIPv6 = external.length > 0 && external.every((a) => a.family === "IPv6");
await new Promise((done) => server.listen(0, onlyIPv6 ? "::1" : "127.0.0.1", done));

const browser = await launch();
const context = await browser.newContext({ viewport: { width: 400, height: 300 } }); // no test looks at these pages

context.setDefaultTimeout?.(90_000); // ms; our Firefox driver has none

const pages = new Map(); // id → {page, console}
let lastPage = 0;

// A closed page is reloaded, which ends its connections and devices, and then reused:
// a new window takes Firefox about a second of CPU time.
const spare = [];

async function newPage() {
  const page = await context.newPage();
  const entry = { page, console: [] };
  page.on("console", (message) => entry.console.push(`${message.type()}: ${message.text()}`));
  page.on("pageerror", (error) => entry.console.push(`uncaught: ${error.message}`));
  await page.goto(`http://${onlyIPv6 ? "[::1]" : "127.0.0.1"}:${server.address().port}/`);
  return entry;
}

const operations = {
  ...slowdowns(browser, (page) => pages.get(page).page),
  async open({ program, sdk }) {
    const entry = spare.pop() ?? await newPage();
    const { page } = entry;
    entry.console = [];
    await page.addScriptTag({ content: await script(program, sdk) });
    pages.set(++lastPage, entry);
    return lastPage;
  },
  // The result travels as one string, because Playwright takes seconds to serialize thousands of objects.
  async call({ page, name, args }) {
    const run = async ([name, args]) => JSON.stringify((await globalThis.peer[name](args)) ?? null);
    return JSON.parse(await pages.get(page).page.evaluate(run, [name, args]));
  },
  console: ({ page }) => pages.get(page).console,
  async close({ page }) {
    const entry = pages.get(page);
    pages.delete(page);
    await entry.page.reload();
    spare.push(entry);
    return null;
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
