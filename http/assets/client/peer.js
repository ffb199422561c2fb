// A peer: the peer websocket and one RTCPeerConnection, as the SDKs have them.
// Deprecated: use /client.js. No page of ours loads this module; its routes are released ones.
import { field, fields, string } from "./wire.js";

// refused says why a websocket does not open although the node answers requests.
export function refused(host) {
  return `websocket refused: does FJ_CHECK_ORIGIN of ${host} allow this page, ${location.host}?`;
}

const bitrate = { audio: 50000, video: 1500000 }; // bit/s
const layers = { l: 150000, m: 500000, h: 1500000 }; // of a video in three sizes
const sizes = [["l", 4], ["m", 2], ["h", 1]]; // how many times smaller than the camera's picture

const newID = () => Array.from(crypto.getRandomValues(new Uint8Array(16)), (b) => b.toString(16).padStart(2, "0")).join("");

export class Peer {
  // on has joined(id), media(trackId, stream, kind), gone(trackId) and
  // closed(reason, {reason, opened}), which has the server's own words; and perhaps
  // changed(), called whenever something in others is new.
  constructor(url, token, stream, metadata, on) {
    this.stream = stream;
    this.on = on;
    this.metadata = metadata;
    this.mids = {};
    this.sent = []; // what add has returned
    this.others = new Map(); // id → {id, type, metadata, tracks: id → {id, metadata, simulcast, kind, stream, speaks}}
    for (const track of stream.getTracks()) this.add(track, { from: "dashboard" });
    this.ws = new WebSocket(url);
    this.ws.binaryType = "arraybuffer";
    this.ws.onopen = () => {
      this.opened = true;
      this.ws.send(field(2, field(1, token)));
    };
    this.ws.onmessage = ({ data }) => this.message(new Uint8Array(data));
    this.ws.onclose = ({ reason }) => {
      this.pc?.close();
      on.closed(reason || (this.opened ? "closed" : refused(new URL(url).host)), { reason, opened: this.opened });
    };
  }

  close() {
    this.ws.close();
  }

  // abandon ends the peer without a word to anybody: its network may be gone.
  abandon() {
    this.ws.onclose = this.ws.onmessage = null;
    this.ws.close();
    this.pc?.close();
  }

  // add sends a track from now on; a simulcast one in three sizes.
  add(track, metadata, simulcast = false) {
    const sent = { id: newID(), track, metadata, simulcast };
    this.sent.push(sent);
    if (this.id) this.custom("renegotiateTracks");
    return sent;
  }

  remove(sent) {
    this.sent = this.sent.filter((s) => s !== sent);
    if (!sent.transceiver || this.pc.signalingState === "closed") return;
    this.pc.removeTrack(sent.transceiver.sender);
    this.custom("renegotiateTracks");
  }

  // replace sends another track of the kind in the place of one, or null: nothing.
  async replace(sent, track) {
    sent.track = track;
    if (sent.transceiver && this.pc.signalingState !== "closed") await sent.transceiver.sender.replaceTrack(track);
  }

  // describe gives a track other metadata.
  describe(sent, metadata) {
    sent.metadata = metadata;
    if (this.id) this.send("updateTrackMetadata", { trackId: sent.id, trackMetadata: metadata });
  }

  // prefer asks for one size of somebody's video: l, m or h.
  prefer(trackId, variant) {
    this.custom("setTargetTrackVariant", { trackId, variant });
  }

  send(type, data) {
    if (this.ws.readyState !== WebSocket.OPEN) return; // closed tells
    this.ws.send(field(3, field(1, JSON.stringify({ type, ...(data === undefined ? {} : { data }) }))));
  }

  custom(type, data) {
    this.send("custom", { type, ...(data === undefined ? {} : { data }) });
  }

  message(bytes) {
    const [[kind, content]] = fields(bytes);
    if (kind === 1) this.send("connect", { metadata: this.metadata });
    if (kind !== 3) return;
    this.event(JSON.parse(string(content, 1))).catch((e) => {
      if (this.pc?.signalingState !== "closed") throw e;
    });
  }

  async event({ type, data }) {
    if (type === "custom") return this.event(data);
    switch (type) {
      case "connected":
        this.id = data.id;
        for (const other of data.otherEndpoints) this.meet(other);
        this.on.joined(data.id);
        if (this.sent.length) this.custom("renegotiateTracks");
        break;
      case "tracksRemoved":
        for (const id of data.trackIds) this.on.gone(id);
        break;
      case "offerData":
        // Who is slow is asked again, and the first offer is answered all the same.
        if (this.offering && !this.reminded) {
          this.reminded = true;
          break;
        }
        this.offering = true;
        this.reminded = false;
        await this.offer(data);
        break;
      case "sdpAnswer":
        if (this.pc.signalingState !== "have-local-offer") break;
        this.mids = data.midToTrackId;
        await this.pc.setRemoteDescription({ type: "answer", sdp: this.inStep(data) });
        this.offering = false;
        if (this.reminded) this.custom("renegotiateTracks"); // there may have been more to offer
        this.reminded = false;
        break;
      case "candidate":
        await this.pc.addIceCandidate(data).catch(() => {});
        break;
    }
    this.note(type, data);
    this.on.changed?.();
  }

  // inStep puts what somebody publishes into one stream, but for screens: browsers keep
  // lips and voice in step only within one. The server gives each track its own, since
  // applications play the stream that comes with a track. Here each track is played alone.
  inStep({ sdp, midToTrackId }) {
    const sections = sdp.split(/^(?=m=)/m).map((section) => {
      const id = midToTrackId[section.match(/^a=mid:(.*)$/m)?.[1]];
      const owner = [...this.others.values()].find(({ tracks }) => tracks.has(id));
      const type = owner?.tracks.get(id).metadata?.type;
      if (!owner || (typeof type === "string" && /screen/i.test(type))) return section;
      return section.replace(/^a=msid:\S+/m, `a=msid:${owner.id}`);
    });
    return sections.join("");
  }

  meet({ id, type, metadata, tracks = {} }) {
    const other = { id, type, metadata, tracks: new Map() };
    this.others.set(id, other);
    this.learn(other, tracks);
  }

  learn(other, tracks) {
    for (const [id, { metadata, simulcastConfig }] of Object.entries(tracks)) {
      other?.tracks.set(id, { id, metadata, simulcast: simulcastConfig?.enabled });
    }
  }

  track(id) {
    for (const other of this.others.values()) if (other.tracks.has(id)) return other.tracks.get(id);
  }

  // note keeps what an event says of the others.
  note(type, data) {
    const other = this.others.get(data?.endpointId ?? data?.id);
    const track = data?.trackId && this.track(data.trackId);
    switch (type) {
      case "endpointAdded": return this.meet(data);
      case "endpointRemoved": return this.others.delete(data.id);
      case "endpointUpdated": return other && Object.assign(other, { metadata: data.metadata });
      case "tracksAdded": return this.learn(other, data.tracks);
      case "tracksRemoved": return data.trackIds.forEach((id) => void other?.tracks.delete(id));
      case "trackUpdated": return track && Object.assign(track, { metadata: data.metadata });
      case "vadNotification": return track && Object.assign(track, { speaks: data.status === "speech" });
    }
  }

  start(turns) {
    this.turns = turns;
    const iceServers = turns.map((t) => ({
      urls: `${t.transport === "tls" ? "turns" : "turn"}:${t.serverAddr}:${t.serverPort}?transport=${t.transport === "udp" ? "udp" : "tcp"}`,
      username: t.username,
      credential: t.password,
    }));
    this.pc = new RTCPeerConnection({ bundlePolicy: "max-bundle", iceServers, iceTransportPolicy: "relay" });
    this.pc.ontrack = ({ track, transceiver }) => {
      const id = this.mids[transceiver.mid];
      const stream = new MediaStream([track]);
      const known = this.track(id);
      if (known) Object.assign(known, { stream, kind: track.kind });
      this.on.media(id, stream, track.kind);
      this.on.changed?.();
    };
  }

  // offer makes room for all tracks of the others, then offers.
  async offer({ tracksTypes, integratedTurnServers }) {
    if (this.pc) this.pc.restartIce();
    else this.start(integratedTurnServers);
    for (const s of this.sent) {
      const sendEncodings = s.simulcast ? sizes.map(([rid, by]) => ({ rid, scaleResolutionDownBy: by, maxBitrate: layers[rid] })) : [];
      s.transceiver ??= this.pc.addTransceiver(s.track, { direction: "sendonly", streams: [this.stream], sendEncodings });
    }
    for (const kind of ["audio", "video"]) {
      const have = this.pc.getTransceivers().filter((t) => t.receiver.track.kind === kind && t.direction === "recvonly").length;
      for (let n = have; n < (tracksTypes[kind] ?? 0); n++) this.pc.addTransceiver(kind, { direction: "recvonly" });
    }
    const offer = await this.pc.createOffer();
    await this.pc.setLocalDescription(offer);
    const midToTrackId = {};
    const trackIdToTrackMetadata = {};
    const trackIdToTrackBitrates = {};
    for (const { id, metadata, simulcast, transceiver } of this.sent) {
      if (!transceiver?.mid) continue; // added while we made the offer
      midToTrackId[transceiver.mid] = id;
      trackIdToTrackMetadata[id] = metadata;
      trackIdToTrackBitrates[id] = simulcast ? layers : bitrate[transceiver.receiver.track.kind];
    }
    this.custom("sdpOffer", { sdpOffer: { type: "offer", sdp: offer.sdp }, midToTrackId, trackIdToTrackMetadata, trackIdToTrackBitrates });
  }

  // bitrates are those of this page's peer connection, in bit/s.
  async bitrates() {
    if (!this.pc) return "";
    let up = 0, down = 0;
    (await this.pc.getStats()).forEach((s) => {
      if (s.type === "outbound-rtp") up += s.bytesSent;
      if (s.type === "inbound-rtp") down += s.bytesReceived;
    });
    const now = performance.now();
    const before = this.counted;
    this.counted = { now, up, down };
    if (!before) return "";
    const rate = (a, b) => Math.round(((a - b) * 8) / (now - before.now));
    return `${rate(up, before.up)} kbit/s up, ${rate(down, before.down)} kbit/s down`;
  }
}
