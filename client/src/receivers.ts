// A browser describes all its codecs and header extensions on every m-line, which makes most of an offer.
import { offerExtensions } from "./extensions.js";

// The first entry of the browser that matches each pattern stays. Browsers read the H.264 profile from
// the stream, and its packetization mode 1 includes mode 0.
const CODECS = [
  /^audio\/opus/i,
  /^audio\/red/i,
  /^video\/VP8/i,
  /^video\/H264 (?=.*packetization-mode=1).*profile-level-id=42e0/i,
  /^video\/H264 (?=.*packetization-mode=1).*profile-level-id=64/i,
  /^video\/VP9 (?!.*profile-id=[1-9])/i,
  /^video\/VP9 .*profile-id=2/i,
  /^video\/AV1 (?!.*profile=[1-9])/i,
  /^video\/H265/i,
  /^video\/rtx/i,
];
const ANY_H264 = /^video\/H264 .*packetization-mode=1/i;

function forwardedCodecs(kind: string): RTCRtpCodec[] {
  const all = RTCRtpReceiver.getCapabilities?.(kind)?.codecs ?? [];
  const first = (pattern: RegExp) => all.find(({ mimeType, sdpFmtpLine = "" }) => pattern.test(`${mimeType} ${sdpFmtpLine}`));
  const kept = CODECS.flatMap((pattern) => first(pattern) ?? []);
  const fallback = kept.some(({ mimeType }) => /H264/i.test(mimeType)) ? undefined : first(ANY_H264);
  return fallback ? [...kept, fallback] : kept;
}

/** Adds m-lines to receive on. They offer only what a server forwards. */
export function addReceivers(connection: RTCPeerConnection, kind: "audio" | "video", count: number): void {
  const codecs = count > 0 ? forwardedCodecs(kind) : [];
  for (let n = 0; n < count; n++) {
    const transceiver = connection.addTransceiver(kind, { direction: "recvonly" });
    offerExtensions(transceiver);
    try {
      transceiver.setCodecPreferences(codecs);
    } catch {
      // An older browser makes a longer offer, which works too.
    }
  }
}
