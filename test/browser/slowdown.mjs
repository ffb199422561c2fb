// Makes Chromium slow, for bridge.mjs.
import { setTimeout as sleep } from "node:timers/promises";

// Runs in the page. It calls fjordStall once, when any SDK reaches a step of a move.
function armStall({ step, ms }) {
  globalThis.stalled = new Promise((resolve) => {
    const once = (owner, name, replacement) => {
      const original = owner[name];
      owner[name] = new Proxy(original, Object.fromEntries(["apply", "construct"].map((trap) => [trap, (...call) => {
        owner[name] = original;
        return replacement(() => Reflect[trap](...call));
      }])));
    };
    const stall = () => globalThis.fjordStall(ms).then(resolve);
    const after = (result) => {
      void Promise.resolve(result).then(stall);
      return result;
    };
    ({
      offer: () => once(RTCPeerConnection.prototype, "setLocalDescription", (call) => stall().then(call)),
      answer: () => once(RTCPeerConnection.prototype, "setRemoteDescription", (call) => stall().then(call)),
      switch: () => once(RTCPeerConnection.prototype, "setRemoteDescription", (call) => after(call())),
      dial: () => once(globalThis, "WebSocket", (call) => after(call())),
    })[step]();
  });
}

export function slowdowns(browser, pageOf) {
  const bound = new WeakSet();
  const devTools = new WeakMap();
  let session;
  let stutterRate = 1;

  // stall stops all processes of the browser, and returns the time at which they continue.
  async function stall(ms) {
    session ??= await browser.newBrowserCDPSession();
    const { processInfo } = await session.send("SystemInfo.getProcessInfo");
    const signal = (name) => {
      for (const { id } of processInfo) process.kill(id, name);
    };
    try {
      signal("SIGSTOP");
      await sleep(ms);
    } finally {
      signal("SIGCONT");
    }
    return Date.now();
  }

  return {
    stall: ({ ms }) => stall(ms),
    async stallAt({ page, step, ms }) {
      const target = pageOf(page);
      if (!bound.has(target)) await target.exposeFunction("fjordStall", stall);
      bound.add(target);
      await target.evaluate(armStall, { step, ms });
    },
    awaitStall: ({ page }) => pageOf(page).evaluate(() => globalThis.stalled),
    // DevTools slows only the page's main thread.
    async throttle({ page, rate }) {
      const target = pageOf(page);
      if (!devTools.has(target)) devTools.set(target, await target.context().newCDPSession(target));
      await devTools.get(target).send("Emulation.setCPUThrottlingRate", { rate });
    },
    // This slows all threads, and returns when a later call has set the rate to 1.
    async stutter({ rate }) {
      const runMs = 50;
      for (stutterRate = rate; stutterRate > 1; await sleep(runMs)) await stall((stutterRate - 1) * runMs);
    },
  };
}
