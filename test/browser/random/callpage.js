// Runs before the call page in TestRandomMeetingOnThePage. The whole file is one expression.
() => {
  if (!location.host) return;
  const byId = (id) => document.getElementById(id);
  const all = (selector) => [...document.querySelectorAll(selector)];
  const labelOf = (button) => button.ariaLabel ?? button.textContent;

  for (const source of ["camera", "microphone"]) localStorage.setItem(`call ${source} id`, "test");

  // Painting and encoding would take most of the CPU time.
  addEventListener("DOMContentLoaded", () => (document.body.style.opacity = 0));
  const { captureStream } = HTMLCanvasElement.prototype;
  HTMLCanvasElement.prototype.captureStream = function () {
    Object.assign(this, { width: 64, height: 36 });
    return captureStream.call(this, 2);
  };
  globalThis.AudioContext = class extends AudioContext {
    constructor() {
      super({ sampleRate: 8000, latencyHint: 0.5, sinkId: { type: "none" } });
    }
  };
  const { setInterval } = globalThis;
  globalThis.setInterval = (step, ms) => setInterval(step, ms > 100 ? ms : 500); // the faster ones only draw or measure

  // The server names the balancer, but the test can cut only the page's own link to it.
  const sockets = [];
  const openSockets = () => sockets.filter(({ readyState }) => readyState === WebSocket.OPEN);
  globalThis.WebSocket = class extends WebSocket {
    constructor(url, protocols) {
      super(Object.assign(new URL(url), { host: location.host }), protocols);
      sockets.push(this);
      this.addEventListener("message", (event) => user.isDeaf && event.stopImmediatePropagation());
    }
  };

  function screen() {
    const shown = document.querySelector("main:not([hidden])")?.id;
    if (shown !== "lobby" || !byId("enter").disabled) return shown;
    return byId("stop-waiting").hidden ? "connecting" : "waiting";
  }

  function show(panel) {
    if (panel && byId(panel).hidden) byId(`show-${panel}`).click();
  }

  function notice() {
    if (screen() !== "call") return `${byId("lobby-room").textContent.split(" · ")[1] ?? ""}|${byId("lobby-restricted").textContent}`;

    // A hint would cover the notice for several seconds. The log of a failure has it.
    const before = byId("status").textContent;
    fjordPage.showHint("");
    if (before !== byId("status").textContent) console.info(`hint: ${before}`);
    return byId("status").textContent.split(".")[0];
  }

  function hostButtons() {
    const rows = all("#participant-list button:not([hidden])");
    if (byId("show-host").hidden) return rows.map(labelOf);

    show("host");
    const lists = all("#waiting-list button, #hands-list button, #viewers-list button");
    return [...rows, ...lists].map(labelOf).concat(all("#host input:checked").map(({ id }) => id));
  }

  globalThis.user = {
    screen,
    openSockets,
    isDeaf: false, // until the next reload
    isConnected: () => globalThis.fjordPage?.call.state.status === "connected" && openSockets().length > 0,

    own() {
      if (screen() !== "call") return { screen: screen() };
      const controls = ["microphone", "camera", "hand"].map((id) => labelOf(byId(id))).join();
      return { screen: "call", controls, peer: fjordPage.call.getLocalEndpoint()?.id };
    },

    async observe() {
      const inCall = screen() === "call";
      return {
        notice: notice(),
        people: inCall ? all("#participant-list bdi").map((name) => name.textContent) : [],
        buttons: inCall ? hostButtons() : [],
        chat: all("#messages p:not(.gap) .text").map((text) => text.textContent),
        hasGap: all("#messages .gap").length > 0,
      };
    },

    // press returns false while there is no such button. Otherwise it confirms a dialog, and waits for the request.
    async press(label, panel) {
      show(panel);
      const button = all("button").find((b) => labelOf(b) === label && !b.closest("[hidden], dialog") && !b.ariaDisabled);
      if (!button) return false;

      button.click();
      byId("admission-void").checked = false; // the model has one conversation
      if (byId("confirm").open) byId("confirm-action").click();
      while (button.ariaDisabled) await new Promise((done) => setTimeout(done, 20));
      return true;
    },
  };
}
