// @ts-check
// Errors in words for a guest, chosen by their codes. The console gets the technical cause, for the operator.
import { info, personal } from "./invitation.js";
import { hasText, Refusal, sentences, t } from "./texts.js";

/**
 * @typedef {object} Failure What a refusal of the server and an error of the client have in common.
 * @property {string} [code]
 * @property {string} [reason]
 * @property {string} [source]
 * @property {string} [detail] a link, or the backend's words
 * @property {number} [status]
 * @property {boolean} [silent] the server has not responded
 */

/** @type {Record<string, string | undefined>} Codes that mean the same to a guest. */
const sameAs = {
  "bad-url": "unreachable",
  "blocked-by-csp": "unreachable",
  "media-address": "media-blocked",
  "bad-token": personal ? "link-revoked" : "refused",
};

export const noWebRTC = t("error-unsupported-no-webrtc");

/** No setting of the guest helps if the page is in a frame that may not use a device. Only Chromium reports that. */
function frameForbids(source = "") {
  const { featurePolicy } = /** @type {{featurePolicy?: {allowsFeature(name: string): boolean}}} */ (document);
  return ["camera", "microphone"].includes(source) && featurePolicy?.allowsFeature(source) === false;
}

/** @param {Failure} failure */
function codeOf({ code = "", source }) {
  return code === "device-denied" && frameForbids(source) ? "frame-denied" : (sameAs[code] ?? code);
}

/**
 * Returns the most specific text that the catalog has.
 * @param {Failure} failure
 */
function textOf(failure) {
  const { reason, source, detail = "", status, silent } = failure;
  const base = `error-${codeOf(failure)}`;
  if (base === "error-removed" && !reason && detail) return t("removedBecause", { detail: detail.replace(/[^.!?。]$/u, "$&.") });

  const fallback = status || silent ? "error-unreachable" : "error-unknown";
  const keys = [`${base}-${reason}`, `${base}-${source}`, base, fallback];
  const key = keys.flatMap((name) => (info.host ? [`${name}-host`, name] : name)).find(hasText);
  return t(key ?? fallback, { detail });
}

/** @param {string} [code] */
export const explainCode = (code) => (code ? textOf({ code }) : "");

const logged = new WeakSet();

/** @param {unknown} error */
export function explain(error) {
  if (error instanceof Refusal) return error.message;

  const text = textOf(/** @type {Failure} */ (error ?? {}));
  if (!(error instanceof Error)) return text;

  if (!String(error).includes(text) && !logged.has(error)) console.warn(`Fjord: ${error}`);
  logged.add(error);
  return text;
}

/**
 * Explains a cause that the microphone and the camera share only once, to save space on a phone.
 * @param {unknown} microphone
 * @param {unknown} camera
 */
export function explainDevices(microphone, camera) {
  const failures = /** @type {Failure[]} */ ([microphone, camera].filter(Boolean));
  const texts = [...new Set(failures.map(explain))];
  const [shared = "", ...others] = new Set(failures.map(codeOf));

  const haveOneCause = texts.length > 1 && !others.length && !failures.some(({ reason }) => reason);
  return haveOneCause ? explainCode(shared) : sentences(...texts);
}
