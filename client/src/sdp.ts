// Changes to offers and answers before they are applied or sent.
import { isScreen } from "./participants.js";
import type { Track } from "./track.js";

const sectionsOf = (sdp: string) => sdp.split(/^(?=m=)/m);

/**
 * Has libwebrtc measure its RTT with extended reports (RFC 3611), which it supports but does not
 * offer. Otherwise a client that sends nothing leaves no room for retransmissions in its jitter buffer.
 */
export function withReceiverRtt(sdp: string): string {
  if (/^o=mozilla/m.test(sdp)) return sdp;
  const isReceivedVideo = (section: string) => section.startsWith("m=video") && /^a=recvonly/m.test(section) && !/ rrtr/.test(section);
  return sectionsOf(sdp)
    .map((section) => (isReceivedVideo(section) ? `${section}a=rtcp-fb:* rrtr\r\n` : section))
    .join("");
}

/** Removes the device's local addresses from an offer. The server learns the path from ICE's checks. */
export function withoutAddresses({ type, sdp }: RTCSessionDescriptionInit): RTCSessionDescriptionInit {
  return { type, sdp: sdp?.replace(/^a=candidate:.*\r?\n/gm, "").replace(/^(c=|a=rtcp:\d+ )IN IP[46] \S+/gm, "$1IN IP4 0.0.0.0") };
}

/** A browser sends RED if the answer lists it before Opus. This moves it to the end. */
export function withoutRedundancy(sdp: string): string {
  const sections = sectionsOf(sdp).map((section) => {
    const red = /^a=rtpmap:(\d+) red\//im.exec(section)?.[1];
    return red ? section.replace(new RegExp(`^(m=audio \\S+ \\S+) ${red} ([\\d ]+)`), `$1 $2 ${red}`) : section;
  });
  return sections.join("");
}

/** Whether the answer to an earlier offer also fits a new one: it has the same m-lines, directions and ICE session. */
export function answerFits(answer: string, earlierOffer: string, newOffer: string): boolean {
  const answered = sectionsOf(answer);
  const isRejected = (index: number) => /^m=\S+ 0 /.test(answered[index] ?? "");
  const essentials = (section: string) => section.match(/^a=(mid:.*|ice-ufrag:.*|sendrecv|sendonly|recvonly|inactive)/gm)?.join();
  const outline = (offer: string) =>
    sectionsOf(offer)
      .map((section, index) => (isRejected(index) ? "" : essentials(section)))
      .join("\n");

  return outline(earlierOffer) === outline(newOffer);
}

/**
 * Browsers synchronize audio and video only within one stream, and the server gives each track its
 * own. This puts a peer's camera and microphone into one, and its screen into another.
 */
export function withLipSync<P, T>(sdp: string, trackOf: (mid?: string) => Track<P, T> | undefined): string {
  const sections = sectionsOf(sdp).map((section) => {
    const track = trackOf(/^a=mid:(\S+)/m.exec(section)?.[1]);
    if (!track) return section;
    return section.replace(/^a=msid:\S+/m, `a=msid:${track.endpoint.id}${isScreen(track) ? "-screen" : ""}`);
  });
  return sections.join("");
}

/**
 * Has the browser send next to nothing while its microphone is silent (RFC 7587 §6.1). All sections get
 * the parameter, because a payload type must have one meaning in a BUNDLE (RFC 8843 §9.1.1).
 */
export function withDtx(answer: string): string {
  const sections = sectionsOf(answer).map((section) => {
    const opus = /^a=rtpmap:(\d+) opus\/.*\r?\n/im.exec(section);
    if (!opus || /usedtx=/.test(section)) return section;
    const fmtp = `a=fmtp:${opus[1]} `;
    return section.includes(fmtp) ? section.replace(fmtp, `${fmtp}usedtx=1;`) : section.replace(opus[0], `${opus[0]}${fmtp}usedtx=1\r\n`);
  });
  return sections.join("");
}
