// A peer connection of phone.mjs, with the rules for offers and candidates that the SDKs of phones share.
import { require } from "./child.js";

export const wrtc = require("@roamhq/wrtc");

export class Connection {
  pc = new wrtc.RTCPeerConnection({ sdpSemantics: "unified-plan" });
  /** While it is set, candidates wait for the next remote description. */
  restartsIce = false;
  #candidates = [];
  #offersAgain = false;
  #offerId = 0;
  #send;

  constructor(target, send, onState) {
    this.#send = send;
    this.pc.onicecandidate = ({ candidate }) => {
      if (!candidate?.candidate) return;
      const { sdpMid, sdpMLineIndex } = candidate;
      send("trickle", { target, candidateInit: JSON.stringify({ candidate: candidate.candidate, sdpMid, sdpMLineIndex }) });
    };
    this.pc.onconnectionstatechange = () => onState(this.pc.connectionState);
  }

  async addCandidate(candidate) {
    if (this.pc.remoteDescription && !this.restartsIce) await this.#add(candidate);
    else this.#candidates.push(candidate);
  }

  // The SDKs only log a candidate that is refused.
  #add(candidate) {
    return this.pc.addIceCandidate(candidate).catch(console.error);
  }

  async #apply({ type, sdp }) {
    await this.pc.setRemoteDescription({ type, sdp });
    this.restartsIce = false;
    for (const candidate of this.#candidates.splice(0)) await this.#add(candidate);
  }

  async answer(offer) {
    await this.#apply(offer);
    const answer = await this.pc.createAnswer();
    await this.pc.setLocalDescription(answer);
    this.#send("answer", { type: "answer", sdp: answer.sdp, id: offer.id });
  }

  /** Only an ICE restart replaces an offer that has no answer yet. */
  async offer(iceRestart = false) {
    this.restartsIce ||= iceRestart;
    if (this.pc.signalingState === "have-local-offer") {
      this.#offersAgain = !iceRestart || !this.pc.remoteDescription;
      if (this.#offersAgain) return;
    }
    const offer = await this.pc.createOffer({ iceRestart });
    await this.pc.setLocalDescription(offer);
    this.#send("offer", { type: "offer", sdp: offer.sdp, id: ++this.#offerId });
  }

  async accept(answer) {
    if (answer.id !== this.#offerId) return;
    // Longer audio packets spare the test's machine CPU time.
    await this.#apply({ type: answer.type, sdp: answer.sdp.replace(/a=rtpmap:\d+ opus.*\r\n/g, "$&a=ptime:60\r\n") });
    if (this.#offersAgain) {
      this.#offersAgain = false;
      await this.offer();
    }
  }
}
