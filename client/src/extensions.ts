const RECEIVED = /sdes:mid$|transport-wide-cc-extensions-01$|ssrc-audio-level$|dependency-descriptor/;
const ONLY_SENT = /rtp-stream-id$|abs-send-time$/;
const ONLY_RECEIVED = /playout-delay$/;

type HeaderExtension = { uri: string; direction: string };
type Transceiver = RTCRtpTransceiver & {
  getHeaderExtensionsToNegotiate?(): HeaderExtension[];
  setHeaderExtensionsToNegotiate?(extensions: HeaderExtension[]): void;
};

/**
 * Offers the RTP header extensions that the server uses in a new transceiver's direction. Chromium
 * would copy those that the first transceiver of the kind has negotiated. A camera would then lack
 * the RIDs for simulcast after a received video, and AV1 its dependency descriptor after VP8.
 */
export function offerExtensions(transceiver: Transceiver): void {
  const used = (uri: string) => RECEIVED.test(uri) || (transceiver.direction === "sendonly" ? ONLY_SENT : ONLY_RECEIVED).test(uri);
  const known = transceiver.getHeaderExtensionsToNegotiate?.() ?? [];
  transceiver.setHeaderExtensionsToNegotiate?.(known.map(({ uri }) => ({ uri, direction: used(uri) ? "sendrecv" : "stopped" })));
}
