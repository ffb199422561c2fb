// When a participant's call was bad, how, and on what, as one sentence.
import { clock, delay, figure, share } from "./format.js";

const outages = { uplink: "could not send", downlink: "received nothing", both: "had no connection" };
const losses = { uplink: "sent", downlink: "received" };

// Each browser also claims to be those after it.
const browsers = [["Edge", /Edg\w*\/(\d+)/], ["Firefox", /(?:Firefox|FxiOS)\/(\d+)/], ["Chrome", /(?:Chrome|CriOS)\/(\d+)/], ["Safari", /Version\/(\d+).*Safari/]];
const systems = [["Android", /Android/i], ["iOS", /iPhone|iPad|\biOS\b/i], ["Windows", /Windows/i], ["macOS", /Macintosh|macOS/i], ["ChromeOS", /CrOS/], ["Linux", /Linux/i]];

function clientOf(userAgent) {
  const [browser, version] = browsers.find(([, pattern]) => pattern.test(userAgent)) ?? [];
  const [system] = systems.find(([, pattern]) => pattern.test(userAgent)) ?? [];
  const program = browser ? `${browser} ${version.exec(userAgent)[1]}` : userAgent.split(" ")[0];
  return system ? `${program} on ${system}` : program;
}

// What a participant's worst figure says, by its name in the rating.
const figures = {
  noMedia: () => "had no connection for media",
  lossIn: (value) => `lost ${share(value)} of the sent packets`,
  lossOut: (value) => `lost ${share(value)} of the received packets`,
  roundTrip: (value) => `had a round-trip time of ${delay(value)}`,
  jitter: (value) => `had ${delay(value)} of jitter`,
  connect: (value) => `waited ${figure(value)} s for the first media`,
  concealed: (value) => `missed ${share(value)} of the audio`,
  frozen: (value) => `saw ${share(value)} of the video frozen`,
};

// troubleOf follows the participant's name. It is empty for a good rating without an outage.
export function troubleOf({ longestOutage: outage, worstTenSeconds: worst, userAgent }, rating, fairLoss) {
  const parts = [];
  if (outage) parts.push(`${outages[outage.direction]} for ${figure(outage.durationMs / 1000)} s at ${clock(outage.at, true)}`);
  const isLossy = worst && worst.loss >= fairLoss;
  if (isLossy) parts.push(`lost ${share(worst.loss)} of the ${losses[worst.direction]} packets in the 10 s from ${clock(worst.at, true)}`);

  const isTold = isLossy && rating?.figure === (worst.direction === "uplink" ? "lossIn" : "lossOut");
  if (figures[rating?.figure] && !isTold) parts.push(figures[rating.figure](rating.value) + (rating.at ? ` at ${clock(rating.at, true)}` : ""));

  if (!parts.length) return "";
  return ` ${parts.join(" and ")}${userAgent ? `, using ${clientOf(userAgent)}` : ""}.`;
}
