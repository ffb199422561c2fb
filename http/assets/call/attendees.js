// @ts-check
// The participants, as the stage and the list show them.
import { call, self } from "./session.js";

/** @typedef {import("./fjord.js").TrackContext<unknown, unknown>} Track */

/**
 * @typedef {object} Attendee
 * @property {string} id
 * @property {string} name
 * @property {boolean} own
 * @property {boolean} component
 * @property {boolean} speaking
 * @property {boolean} muted
 * @property {number} hand when the hand was raised, or 0
 * @property {Track} [camera]
 * @property {Track} [screen]
 * @property {Track} [screenAudio]
 * @property {Track[]} tracks
 */

/** @type {Record<string, string>} */
const componentNames = { rtsp: "Camera", file: "File", sip: "Phone" };

/**
 * Metadata is any JSON value that a peer chooses.
 * @param {unknown} metadata
 * @param {string} name
 */
const field = (metadata, name) => /** @type {Record<string, unknown> | null | undefined} */ (metadata)?.[name];

/** @param {{type: string, metadata?: unknown}} [endpoint] */
export function nameOf(endpoint) {
  const name = field(endpoint?.metadata, "name");
  const text = typeof name === "string" ? [...name.trim()].slice(0, 60).join("") : "";
  return text || componentNames[endpoint?.type ?? ""] || "Guest";
}

/**
 * Publishers on Fishjam's SDKs mark a muted track in its metadata.
 * @param {Track} [track]
 */
export const isLive = (track) => Boolean(track && !track.mutedBy && field(track.metadata, "active") !== false);

/** @returns {Attendee[]} This participant comes first. */
export function attendees() {
  const { id = "", tracks = new Map() } = call.getLocalEndpoint() ?? {};
  const own = { camera: tracks.get(call.camera.trackId), screen: tracks.get(call.screen.trackId), tracks: [...tracks.values()] };
  const speaking = call.getSpeakers().includes(id);
  const muted = !isLive(tracks.get(call.microphone.trackId));
  return [
    { ...own, id, name: self.name, own: true, component: false, speaking, muted, hand: self.hand ?? 0 },
    ...call.getParticipants().map((other) => {
      const hand = field(other.metadata, "hand");
      const component = other.type !== "webrtc";
      return { ...other, name: nameOf(other), own: false, component, muted: !isLive(other.microphone), hand: typeof hand === "number" ? hand : 0 };
    }),
  ];
}
