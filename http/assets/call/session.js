// @ts-check
// The page's one Call, and what this participant publishes about itself.
import { Call } from "./fjord.js";
import { chatKey, credentials, forgetPeer, newCredentials, personal, request } from "./invitation.js";
import { followWebsocket } from "./node.js";
import { tabStorage } from "./storage.js";

/** @type {unknown} Why the server has issued no new token. */
let refusal;

/** Replaces a token that has expired, or that another tab uses. */
async function renewToken() {
  if (personal) return null; // only the backend can sign another
  try {
    return await newCredentials(self.name);
  } catch (error) {
    const { status = 500 } = /** @type {{status?: number}} */ (error);
    if (status >= 500 && call.state.status !== "connecting") throw error; // the client asks again later
    refusal = error;
    return null;
  }
}

/** Without it, a guest can still join for the chat. */
export const hasWebRTC = typeof RTCPeerConnection === "function";

/** How many tiles a page of the stage has. A pinned video or the speaker may come on top. */
export const PAGE_SIZE = 16;

/** @type {Call<unknown, unknown>} Other peers choose their metadata, so nothing is known of it. */
export const call = new Call({ reconnect: { renewToken }, pool: { video: PAGE_SIZE + 1 }, rosterPages: true, dtx: true, pixelDensity: "auto" });
followWebsocket(call);

/** @type {{name: string, hand?: number, connection?: "fair" | "bad"}} `hand` is the time at which it was raised. */
export const self = { name: "" };

/** The chat stores it with its messages, so a reload neither loses nor repeats one. */
export const messageCursor = () => call.getMessageCursor() ?? JSON.parse(tabStorage.get(chatKey) ?? "null")?.cursor;

/** @param {string} name */
export async function join(name) {
  refusal = undefined;
  Object.assign(self, { name, hand: undefined, connection: undefined });
  const { url, token } = await credentials(name);
  await call.join(url, token, { ...self }, { keepDevices: true, messageCursor: messageCursor() }).catch(async (error) => {
    throw refusal ?? (await causeOf(error, token));
  });
}

/**
 * The end of a call denies those who wait, although no host has decided about them.
 * @param {{code?: string}} error of a join
 * @param {string} token
 */
async function causeOf(error, token) {
  if (error.code !== "entry-denied") return error;
  const { ended } = await request("info", { token }).catch(() => ({}));
  return ended ? new Error("The host has ended the call. You can join again when the next one begins.") : error;
}

/** Why the call has ended; undefined if this participant has left. */
export const endReason = () => refusal ?? call.state.error;

/** @param {boolean} raised */
export function setHand(raised) {
  self.hand = raised ? Date.now() : undefined;
  call.updatePeerMetadata({ ...self });
}

call.on("handLowered", () => (self.hand = undefined));
call.on("promoted", () => self.hand && setHand(false));
// The server would deny this token for an hour. Any other stays: a host downloads with it, and renewToken replaces it.
call.on("disconnected", () => call.state.error?.code === "entry-denied" && forgetPeer());
