// @ts-check
// Errors in words for a guest. The console gets the technical cause, for the operator.
import { FjordError } from "./fjord.js";
import { info, personal } from "./invitation.js";

const ENDED = "Peer removed: the host has ended the call"; // the close reason of "End for everyone"
const unreachable = "The call cannot be reached. Check your internet connection, or tell your host.";
const noMedia = "Audio and video cannot get through. Try another network, or tell your host.";
export const noWebRTC = "This browser cannot send or receive audio and video. Use another browser, or turn off Lockdown Mode for this site.";

/** @type {Partial<Record<import("./fjord.js").ErrorCode, string>>} The others suit a guest as they are. */
const texts = {
  "no-https": "Your browser allows a camera and a microphone only on secure (HTTPS) pages. You can still watch and listen.",
  "bad-url": unreachable,
  unreachable,
  "blocked-by-csp": unreachable,
  "bad-token": "You could not join. Try again, or ask for a new link.",
  "bad-join-token": "You could not join. Ask for a new link.",
  refused: "You could not join. Try again, or ask for a new link.",
  "already-connected": "You are in this call in another tab, or on another device. Leave it there, and then join here.",
  "room-locked": "The host has locked this call. Ask them to unlock it, and then join again.",
  "entry-denied": "The host has not let you in. Contact them if you think that is a mistake.",
  "room-ended": "This call has ended. For the next one, ask for a new link.",
  "media-blocked": noMedia,
  "media-address": noMedia,
  "track-refused": "Your browser cannot send video in the format of this call. Try another browser.",
  "not-connected": "You are not connected. Try again in a moment.",
  "message-too-large": "This message is too long. Send it in parts.",
  "too-many-messages": "You are sending messages too fast. Wait a moment.",
};

export const endedText = () => `The host has ended the call for everyone. ${info.host ? "Press “Join” to begin the next one." : "You can close this tab."}`;

/** No setting of the guest helps if the page is in a frame that may not use a device. Only Chromium reports that. */
function frameForbidsDevices() {
  const { featurePolicy } = /** @type {{featurePolicy?: {allowsFeature(name: string): boolean}}} */ (document);
  return ["camera", "microphone"].filter((name) => featurePolicy?.allowsFeature(name) === false);
}

/** @param {FjordError} error */
function textOf(error) {
  const forbidden = error.code === "device-denied" && frameForbidsDevices().find((name) => error.message.includes(name));
  if (forbidden) return `The site that embeds this call does not let it use the ${forbidden}. Tell your host.`;
  if (error.code === "bad-token" && personal) return "This link is no longer valid. Ask for a new one.";
  if (error.code === "removed") return `${error.message.replace(/[^.!?]$/, "$&.")} Contact the host if you think that is a mistake.`;
  return texts[error.code] ?? String(error);
}

const logged = new WeakSet();

/** @param {unknown} error */
export function explain(error) {
  if (!(error instanceof Error)) return String(error);
  const { silent, status = 0 } = /** @type {{silent?: boolean, status?: number}} */ (error);
  let text = error.message;
  if (error instanceof FjordError && error.cause === ENDED) return endedText();
  if (error instanceof FjordError) text = textOf(error);
  else if (silent || status === 500 || /^Status \d+$/.test(text)) text = unreachable;
  if (!String(error).includes(text) && !logged.has(error)) console.warn(`Fjord: ${error}`);
  logged.add(error);
  return info.host ? text.replace(/(tell) your host/i, "$1 the operator of this server") : text;
}

/**
 * Explains a cause that the microphone and the camera share only once, to save space on a phone.
 * @param {unknown[]} errors
 */
export function explainAll(errors) {
  const [first = "", ...rest] = new Set(errors.map(explain));
  const others = rest.filter((text) => text !== first.replace("microphone", "camera"));
  return [others.length < rest.length ? first.replace("microphone", "microphone or camera") : first, ...others].join(" ");
}
