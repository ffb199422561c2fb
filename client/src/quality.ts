/** How the connection did in about a second. */
export interface Quality {
  level: "good" | "fair" | "bad" | "unknown";
  /** All of it in a sentence or two, with the cause if it is not good. */
  text: string;
  sendKbps: number;
  receiveKbps: number;
  /** Shares of packets, from 0 to 1. */
  sendLoss: number;
  receiveLoss: number;
  roundTripMs?: number;
  transport?: "udp" | "tcp" | "tls";
}

const percent = (share: number) => `${Math.round(share * 100)} %`;

/** Compares two results of getStats that are `ms` apart. */
export function describeQuality(before: RTCStatsReport, after: RTCStatsReport, ms: number): Quality {
  const ofType = (type: string) => [...after.values()].filter((report) => report.type === type);
  const growth = (type: string, field: string) =>
    ofType(type).reduce((sum, r) => sum + Math.max(0, (r[field] ?? 0) - (before.get(r.id)?.[field] ?? 0)), 0);
  // Firefox marks the pair, Chromium names it in the transport.
  const pair = after.get(ofType("transport")[0]?.selectedCandidatePairId) ?? ofType("candidate-pair").find((p) => p.selected);
  const roundTrip = pair?.currentRoundTripTime ?? ofType("remote-inbound-rtp")[0]?.roundTripTime;
  const lost = growth("inbound-rtp", "packetsLost");
  const figures = {
    sendKbps: Math.round((growth("outbound-rtp", "bytesSent") * 8) / ms),
    receiveKbps: Math.round((growth("inbound-rtp", "bytesReceived") * 8) / ms),
    sendLoss: Math.max(0, ...ofType("remote-inbound-rtp").map((r) => r.fractionLost ?? 0)),
    receiveLoss: lost && lost / (lost + growth("inbound-rtp", "packetsReceived")),
    roundTripMs: roundTrip === undefined ? undefined : Math.round(roundTrip * 1000),
    transport: after.get(pair?.localCandidateId)?.relayProtocol,
  };
  if (!pair) return { ...figures, level: "unknown", text: "No media connection." };
  const { sendKbps, receiveKbps, sendLoss, receiveLoss, roundTripMs = 0, transport = "udp" } = figures;
  const limitedBy = (reason: string) => ofType("outbound-rtp").some((r) => r.qualityLimitationReason === reason);
  const causes = [
    receiveLoss > 0.02 && `${percent(receiveLoss)} of incoming packets are lost.`,
    sendLoss > 0.02 && `${percent(sendLoss)} of outgoing packets are lost.`,
    roundTripMs > 300 && `The server takes ${roundTripMs} ms to answer.`,
    transport !== "udp" && `UDP is blocked, so media go over ${transport.toUpperCase()}.`,
    limitedBy("cpu") && "This device is too busy to send video at full quality.",
  ].filter(Boolean);
  const level = Math.max(sendLoss, receiveLoss) > 0.1 || roundTripMs > 800 ? "bad" : causes.length ? "fair" : "good";
  return {
    ...figures,
    level,
    text: [`The connection is ${level}: ${sendKbps} kbit/s up, ${receiveKbps} kbit/s down.`, ...causes].join(" "),
  };
}
