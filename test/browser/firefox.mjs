// A stock Firefox, which Playwright cannot drive, over WebDriver BiDi: with as
// much of Playwright's interface as this suite uses.
import { spawn } from "node:child_process";
import { rmSync } from "node:fs";
import { mkdtemp, writeFile } from "node:fs/promises";
import { createInterface } from "node:readline";
import { tmpdir } from "node:os";
import { join } from "node:path";

// connect returns functions to send a command and to hear of events.
async function connect(WebSocket, url) {
  const socket = new WebSocket(url);
  const waiting = new Map(); // id → its promise's functions
  const listeners = [];
  let last = 0;
  socket.on("message", (text) => {
    const { id, type, method, params, result, message } = JSON.parse(text);
    if (type === "event") return listeners.forEach((listen) => listen(method, params));
    const { resolve, reject } = waiting.get(id);
    waiting.delete(id);
    if (type === "success") resolve(result);
    else reject(new Error(message));
  });
  socket.on("close", () => waiting.forEach(({ reject }) => reject(new Error("Firefox has ended"))));
  await new Promise((resolve, reject) => socket.on("open", resolve).on("error", reject));
  const send = (method, params = {}) => new Promise((resolve, reject) => {
    waiting.set(++last, { resolve, reject });
    socket.send(JSON.stringify({ id: last, method, params }));
  });
  return { send, listen: (listener) => listeners.push(listener) };
}

const pause = (ms) => new Promise((done) => setTimeout(done, ms));

// fillInput runs in the page.
function fillInput([selector, text]) {
  const input = document.querySelector(selector);
  if (!input) return false;
  input.focus();
  input.value = text;
  input.dispatchEvent(new Event("input", { bubbles: true }));
  input.dispatchEvent(new Event("change", { bubbles: true }));
  return true;
}

// clickButton runs in the page. It finds a button by its accessible name in the DOM, because BiDi's
// accessibility locator takes seconds per call. A real pointer would miss a button that moves.
function clickButton([name, nth]) {
  const label = (element) => element.getAttribute("aria-label") ?? element.textContent;
  const scope = document.querySelector("dialog:modal") ?? document; // the rest is inert
  const button = [...scope.querySelectorAll("button:not([role]), [role=button]")].filter((element) =>
    label(element).replace(/\s+/g, " ").trim() === name &&
    element.checkVisibility({ visibilityProperty: true }) && !element.closest("[aria-hidden=true], [inert]"))[nth];
  if (!button || button.disabled) return false;
  button.focus();
  button.click();
  return true;
}

class Page {
  constructor(send, context) {
    this.send = send;
    this.context = context;
    this.listeners = { console: [], pageerror: [] };
    this.keyboard = { press: (key) => this.press(keys[key] ?? key) };
  }

  on(name, listener) {
    this.listeners[name].push(listener);
  }

  logged({ type, level, text }) {
    if (type === "javascript" && level === "error") this.listeners.pageerror.forEach((listener) => listener({ message: text }));
    else this.listeners.console.forEach((listener) => listener({ type: () => level, text: () => text }));
  }

  goto(url) {
    return this.send("browsingContext.navigate", { context: this.context, url, wait: "complete" });
  }

  reload() {
    return this.send("browsingContext.reload", { context: this.context, wait: "complete" });
  }

  // evaluate runs a function with one argument, or code. Both ways values travel as JSON.
  async evaluate(code, argument, { userActivation = false } = {}) {
    const value = typeof code === "function" ? `(${code})(${JSON.stringify(argument) ?? ""})` : code;
    const { type, result, exceptionDetails } = await this.send("script.evaluate", {
      expression: `(async () => JSON.stringify(await (${value.trim().replace(/;$/, "")})))()`,
      target: { context: this.context }, awaitPromise: true, userActivation,
    });
    if (type === "exception") throw new Error(exceptionDetails.text);
    return result.value === undefined ? undefined : JSON.parse(result.value);
  }

  addScriptTag({ content }) {
    return this.send("script.evaluate", { expression: content, target: { context: this.context }, awaitPromise: false });
  }

  async press(value) {
    await this.send("browsingContext.activate", { context: this.context }); // other windows show no focus
    await this.send("input.performActions", {
      context: this.context, actions: [{ type: "key", id: "keyboard", actions: [{ type: "keyDown", value }, { type: "keyUp", value }] }],
    });
  }

  fill(selector, text, { timeout }) {
    return this.act(`fill ${selector}`, timeout, fillInput, [selector, text]);
  }

  getByRole(role, { name }) {
    if (role !== "button") throw new Error(`getByRole supports only buttons, not ${role}`);
    return { nth: (nth) => ({ click: ({ timeout }) => this.act(`click the button "${name}"`, timeout, clickButton, [name, nth]) }) };
  }

  // act polls a function in the page, as a user gesture, until it returns true.
  async act(what, timeout, action, args) {
    for (const end = Date.now() + timeout; Date.now() < end; await pause(100)) {
      if (await this.evaluate(action, args, { userActivation: true })) return;
    }
    throw new Error(`cannot ${what} within ${timeout} ms`);
  }

  setViewportSize(viewport) {
    return this.send("browsingContext.setViewport", { context: this.context, viewport });
  }

  async screenshot({ path }) {
    const { data } = await this.send("browsingContext.captureScreenshot", { context: this.context, origin: "document" });
    await writeFile(path, data, "base64");
  }

  emulateMedia() {} // this Firefox cannot: pages stay light
}

const keys = { Tab: "\uE004", Enter: "\uE007", Escape: "\uE00C", Home: "\uE011" };

// launch starts a program with a new profile; WebSocket is the class of the package ws.
// Only with trust, which adds root certificates to the profile's folder, does it verify certificates.
export async function launch(WebSocket, executable, preferences, trust) {
  const profile = await mkdtemp(join(tmpdir(), "fjord-firefox-"));
  trust?.(profile);
  const lines = Object.entries(preferences).map(([name, value]) => `user_pref("${name}", ${JSON.stringify(value)});`);
  await writeFile(join(profile, "user.js"), lines.join("\n"));
  const program = spawn(executable, ["--headless", "--no-remote", "--profile", profile, "--remote-debugging-port", "0"], { stdio: ["ignore", "ignore", "pipe"] });
  const ended = new Promise((done) => program.on("exit", done));
  process.on("exit", () => {
    program.kill("SIGKILL");
    rmSync(profile, { recursive: true, force: true, maxRetries: 5 });
  });
  for (const signal of ["SIGTERM", "SIGINT"]) process.on(signal, () => process.exit(1));
  let output = "";
  const slow = setTimeout(() => process.stderr.write(`Firefox has no session after a minute. Its output:\n${output}`), 60_000);
  const url = await new Promise((resolve, reject) => {
    // Firefox's child processes share the pipe: they can write into this line, and keep the pipe open after a crash.
    createInterface({ input: program.stderr }).on("line", (line) => {
      output = `${output}${line}\n`.slice(-10_000);
      const listening = line.match(/WebDriver BiDi listening on (ws:\S+)/);
      if (listening) resolve(listening[1]);
    });
    ended.then(() => reject(new Error(`Firefox has ended before it listened:\n${output}`)));
  });
  const { send, listen } = await connect(WebSocket, `${url}/session`);
  const { capabilities } = await send("session.new", { capabilities: { alwaysMatch: { acceptInsecureCerts: !trust } } });
  clearTimeout(slow);
  await send("session.subscribe", { events: ["log.entryAdded"] });
  const pages = new Map(); // browsing context → Page
  listen((_, entry) => pages.get(entry.source.context)?.logged(entry));
  return {
    version: () => `Firefox ${capabilities.browserVersion}`,
    async newContext({ viewport } = {}) {
      const { userContext } = await send("browser.createUserContext");
      return {
        addInitScript: (script) => send("script.addPreloadScript", { functionDeclaration: String(script), userContexts: [userContext] }),
        async newPage() {
          // A window each: pages in the background are slowed down.
          const { context } = await send("browsingContext.create", { type: "window", userContext });
          const page = new Page(send, context);
          pages.set(context, page);
          if (viewport) await page.setViewportSize(viewport);
          return page;
        },
        close: () => send("browser.removeUserContext", { userContext }),
      };
    },
    async close() {
      await send("browser.close").catch(() => program.kill());
      await ended;
    },
  };
}
