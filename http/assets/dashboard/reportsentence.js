// When a participant's call was bad, how, and on what, as one sentence.
import { clock, figure, share } from "./format.js";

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

// troubleOf follows the participant's name. It is empty without an outage or a loss of at least fairLoss.
export function troubleOf({ longestOutage: outage, worstTenSeconds: worst, userAgent }, fairLoss) {
  const parts = [];
  if (outage) parts.push(`${outages[outage.direction]} for ${figure(outage.durationMs / 1000)} s at ${clock(outage.at, true)}`);
  if (worst && worst.loss >= fairLoss) {
    parts.push(`lost ${share(worst.loss)} of the ${losses[worst.direction]} packets in the 10 s from ${clock(worst.at, true)}`);
  }

  if (!parts.length) return "";
  return ` ${parts.join(" and ")}${userAgent ? `, using ${clientOf(userAgent)}` : ""}.`;
}
