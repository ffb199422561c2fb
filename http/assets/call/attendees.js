// @ts-check
// The participants, as the stage and the list show them.
import { ownLevel } from "./connection.js";
import { NO_NAME } from "./remembered.js";
import { call, self } from "./session.js";
import { t } from "./texts.js";

/** @typedef {import("./fjord.js").TrackContext<unknown, unknown>} Track */

/**
 * @typedef {object} Attendee
 * @property {string} id
 * @property {string} name
 * @property {string} plainName without the prefix of a guest
 * @property {boolean} verified the backend has set the name
 * @property {boolean} own
 * @property {boolean} component
 * @property {boolean} agent a program, which may listen
 * @property {boolean} phone it cannot have video
 * @property {boolean} speaking
 * @property {boolean} muted
 * @property {number} hand when the hand was raised, or 0
 * @property {import("./connection.js").Level} connection
 * @property {Track} [camera]
 * @property {Track} [screen]
 * @property {Track} [screenAudio]
 * @property {Track[]} tracks
 */

/** @type {Record<string, string>} */
const componentNames = { rtsp: t("camera"), file: t("file"), sip: t("phone") };

/** The page's own labels, which no chosen name may imitate. */
const labels = [t("you"), t("yourScreen"), t("announcement")].map((label) => label.toUpperCase());

/**
 * Metadata is any JSON value that a peer chooses.
 * @param {unknown} metadata
 * @param {string} name
 */
const field = (metadata, name) => /** @type {Record<string, unknown> | null | undefined} */ (metadata)?.[name];

/** @typedef {import("./fjord.js").WithIdentity & {type: string, metadata?: unknown, agent?: boolean}} Named */

/** @param {unknown} name */
const shorten = (name) => (typeof name !== "string" ? "" : name.length <= 60 ? name.trim() : [...name.trim()].slice(0, 60).join(""));

/** @param {Named | null} [endpoint] */
const isPhone = (endpoint) => endpoint?.attributes?.livekitKind === "sip";

/**
 * The server writes the metadata of an ingress.
 * @param {Named | null} [endpoint]
 */
const encoderName = (endpoint) => (endpoint?.attributes?.livekitKind === "ingress" ? field(endpoint?.metadata, "name") : "");

/**
 * A caller can claim any number, so a phone's name is not verified.
 * @param {Named | null} [endpoint]
 */
const verifiedName = (endpoint) => (isPhone(endpoint) ? "" : shorten(endpoint?.attributes?.name) || shorten(encoderName(endpoint)) || shorten(endpoint?.identity));

// It stays true when the verified participant leaves, so that a guest cannot take over the name.
let anyVerified = false;

/**
 * Hints and screen readers have no badge, so a chosen name also gets a prefix. A suffix could be
 * pushed out of view by a long name.
 * @param {Named | null} [endpoint]
 */
export function namesOf(endpoint) {
  const verified = verifiedName(endpoint);
  if (verified) return { name: verified, plainName: verified, verified: true };

  const chosen = shorten(field(endpoint?.metadata, "name"));
  const kind = endpoint?.agent ? t("agent") : componentNames[endpoint?.type ?? ""];
  if (!chosen || chosen === NO_NAME) return { name: kind ?? t("guest"), plainName: kind ?? t("guest"), verified: false };

  const needsPrefix = !isPhone(endpoint) && !kind && (anyVerified || labels.includes(chosen.normalize("NFKC").toUpperCase()));
  return { name: needsPrefix ? t("guestNamed", { name: chosen }) : chosen, plainName: chosen, verified: false };
}

/**
 * The name of someone in a host's lists.
 * @param {{name?: string, identity?: string}} entry
 */
export const listedName = ({ name, identity }) => (name !== NO_NAME && name) || identity || t("guest");

/**
 * Publishers on Fishjam's SDKs mark a muted track in its metadata.
 * @param {Track} [track]
 */
export const isLive = (track) => Boolean(track && !track.mutedBy && field(track.metadata, "active") !== false);

/**
 * It runs for each participant on each change, so it avoids object spreads, which are slow.
 * @param {ReturnType<typeof call.getParticipants>[number]} other
 * @returns {Attendee}
 */
function attendeeOf(other) {
  const { id, type, agent, metadata, speaking, microphone, camera, screen, screenAudio, tracks } = other;
  const { name, plainName, verified } = namesOf(other);
  const [raised, reported] = [field(metadata, "hand"), field(metadata, "connection")];
  const hand = typeof raised === "number" ? raised : 0;
  const connection = reported === "fair" || reported === "bad" ? reported : "unknown";
  const [component, phone, muted] = [type !== "webrtc", isPhone(other), !isLive(microphone)];
  return { id, name, plainName, verified, own: false, component, agent, phone, speaking, muted, hand, connection, camera, screen, screenAudio, tracks };
}

/** @returns {Attendee[]} This participant comes first. */
export function attendees() {
  const [local, others] = [call.getLocalEndpoint(), call.getParticipants()];
  anyVerified ||= [local, ...others].some(verifiedName);
  const { id = "", tracks = new Map() } = local ?? {};
  const own = { camera: tracks.get(call.camera.trackId), screen: tracks.get(call.screen.trackId), tracks: [...tracks.values()] };
  const speaking = call.getSpeakers().includes(id);
  const muted = !isLive(tracks.get(call.microphone.trackId));
  return [
    { ...own, id, ...namesOf(local), own: true, component: false, agent: false, phone: false, speaking, muted, hand: self.hand ?? 0, connection: ownLevel },
    ...others.map(attendeeOf),
  ];
}
