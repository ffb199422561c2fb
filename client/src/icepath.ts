// Chooses how UDP reaches the server: directly, or through its TURN server, whose allocation delays
// the media by a round trip. A connection cannot have both, because libwebrtc takes every packet
// from the address of a TURN server for TURN. TURN over TCP and TLS is always configured.
import { isFirefox } from "./platform.js";
import { iceServer, type TurnServer } from "./protocol.js";

const IP_ADDRESS = /^[\d.]+$|^\[/;
const LOCAL_ADDRESS = /^(0\.|127\.|169\.254\.|\[(::1?]|fe80:))/i;
const MIN_PORT = 1024; // libwebrtc refuses most candidates below it, but not TURN on port 53 or 443
const PRIORITY = 2015363327; // of the server's own candidates

const isUdp = ({ transport }: TurnServer) => transport === "udp";

/** Whether browsers accept the address of a TURN server as an ICE candidate. */
const isCandidate = (server: TurnServer) =>
  isUdp(server) && IP_ADDRESS.test(server.serverAddr) && !LOCAL_ADDRESS.test(server.serverAddr) && server.serverPort >= MIN_PORT;

export function iceConfiguration(servers: TurnServer[], direct: boolean): RTCConfiguration {
  const iceServers = servers.filter((server) => !(direct && isCandidate(server))).map(iceServer);
  return { iceTransportPolicy: direct ? "all" : "relay", iceServers };
}

/** Whether the direct path to a Fjord server works wherever TURN over UDP does, and is faster. */
export function prefersDirect(servers: TurnServer[]): boolean {
  const udp = servers.filter(isUdp);
  const families = new Set(udp.map(({ serverAddr }) => serverAddr.startsWith("[")));
  // Of several addresses in one family, most clients reach only one. Browsers check candidates one
  // after another, but ask all TURN servers at once.
  const unambiguous = udp.length > 0 && udp.length === families.size;
  // Firefox has privacy settings that allow only TURN, and a page cannot read them.
  return unambiguous && udp.every(isCandidate) && !isFirefox();
}

/**
 * Opens a connection with the configuration of Fishjam's SDKs, which code that wraps the constructor expects.
 * `keepsTurn` is false only with `mayGoDirect`, and if no such code sets its own policy.
 */
export function openConnection(servers: TurnServer[], mayGoDirect: boolean): { connection: RTCPeerConnection; keepsTurn: boolean } {
  const configuration: RTCConfiguration = { bundlePolicy: "max-bundle", ...iceConfiguration(servers, false) };
  const { passed, connection } = mayGoDirect ? tryInvalidPolicy(configuration) : { passed: false };
  if (connection?.getConfiguration().iceTransportPolicy === "relay") return { connection, keepsTurn: true };
  connection?.close();
  return { connection: new RTCPeerConnection(configuration), keepsTurn: !passed };
}

/**
 * Finds out whether our policy reaches the browser. With "relay", a wrapper that enforces it would look like one that
 * only observes. With "all", an observer would get a second connection. The browser refuses an invalid policy, so
 * there is a connection only if a wrapper has replaced it.
 */
function tryInvalidPolicy(configuration: RTCConfiguration): { passed: boolean; connection?: RTCPeerConnection } {
  let read = false; // tells the browser's refusal from that of a wrapper
  const iceTransportPolicy = {
    toString() {
      read = true;
      return "fjord-policy-check";
    },
  } as unknown as RTCIceTransportPolicy;
  try {
    return { passed: false, connection: new RTCPeerConnection({ ...configuration, iceTransportPolicy }) };
  } catch (error) {
    return { passed: read && error instanceof TypeError };
  }
}

/** False if an application has wrapped RTCPeerConnection to set its own ICE servers or policy. */
export function hasConfiguration(connection: RTCPeerConnection, wanted: RTCConfiguration): boolean {
  const summary = ({ iceTransportPolicy, iceServers }: RTCConfiguration) =>
    JSON.stringify([iceTransportPolicy, iceServers?.flatMap(({ urls }) => urls)]);
  return summary(connection.getConfiguration()) === summary(wanted);
}

/**
 * Candidates for the TURN addresses that an answer lacks. A proxy may have rewritten only those of
 * `offerData`.
 */
export function missingCandidates(servers: TurnServer[], answer: string): RTCIceCandidateInit[] {
  return servers
    .filter(isCandidate)
    .map(({ serverAddr, serverPort }) => ` ${serverAddr.replace(/[[\]]/g, "")} ${serverPort} typ host`)
    .filter((address) => !answer.includes(address))
    .map((address, i) => ({ candidate: `candidate:turn${i} 1 udp ${PRIORITY}${address}`, sdpMLineIndex: 0 }));
}
