let failures = 0;

/** Imports the browser client from the Fjord node at a peer's URL, so that both have the same version. */
async function loadClient(address) {
  const url = new URL(address);
  // A node does not always know that a proxy adds TLS. The hook may therefore add TLS, but never drops it.
  const secure = url.protocol === "wss:" || location.protocol === "https:";
  const path = url.pathname.replace(/socket\/peer\/websocket$/, "client.js");
  for (const s of secure ? ["s"] : ["", "s"]) {
    try {
      // Browsers remember a failed import, so the next attempt has another query.
      const { Call } = await import(`http${s}://${url.host}${path}?${failures}`);
      return { Call, url: `ws${s}://${url.host}${url.pathname}` };
    } catch (error) {
      failures++;
      console.warn(error);
    }
  }
  throw new Error(`Cannot load the call from ${url.host}.`);
}

/** The browser's part of call_live.ex. The call has its own connection to Fjord, and recovers from outages by itself. */
export default {
  mounted() {
    this.part("[data-leave]").addEventListener("click", () => this.call?.leave());
    // Browsers start audio only after a user gesture.
    this.el.addEventListener("click", () => this.call?.startAudio());
    // A user without a camera stays in the call.
    this.handleEvent("call:join", (access) => this.join(access).catch((error) => this.report(error)));
  },

  destroyed() {
    this.removed = true;
    this.call?.leave();
  },

  async join({ url, token }) {
    const client = await loadClient(url);
    if (this.removed) return;
    this.call ??= this.show(new client.Call());
    if (this.call.state.status !== "disconnected") return; // the form was submitted twice
    await this.call.join(client.url, token);
    await Promise.all([this.call.camera.start(), this.call.microphone.start()]);
  },

  show(call) {
    call.show(this.part("[data-videos]"));
    call.on("stateChanged", ({ status, text, error }) => {
      this.part("[data-lobby]").hidden = status !== "disconnected";
      this.part("[data-leave]").hidden = status === "disconnected";
      this.report(error ?? text);
    });
    return call;
  },

  part(selector) {
    return this.el.querySelector(selector);
  },

  report(text) {
    this.part("[role=status]").replaceChildren(String(text));
  },
};
