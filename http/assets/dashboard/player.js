// The dialog that plays streams and recorded files. Their URLs are signed, because a player cannot send the API token.
import { here } from "./api.js";
import { $, el } from "./dom.js";
import { dateTime } from "./format.js";
import { request } from "./session.js";
import { guarded } from "./view.js";

const validSeconds = 24 * 60 * 60;

let library; // promise of hls.js

const load = () => (library ??= new Promise((done, failed) => {
  const onerror = () => {
    library = undefined;
    failed(new Error("The player has not loaded. Check your connection, and try again. If the server was upgraded, reload this page."));
  };
  const integrity = HLS_INTEGRITY; // set by client/pages.mjs
  document.head.append(el("script", { src: here("/dashboard/hls.js"), integrity, onload: () => done(globalThis.Hls), onerror }));
}));

// show returns the dialog's video element. A live stream begins muted, because the reader may be in its call.
function show(title, path, expiresAt, isLive) {
  $("player-title").textContent = title;
  $("player-fault").textContent = "";
  $("player-link").href = $("player-link").textContent = here(path);
  $("player-expiry").textContent = expiresAt ? `(valid until ${dateTime(expiresAt)})` : "";
  $("player").showModal();
  return Object.assign($("player-video"), { muted: isLive, onerror: null });
}

// playStream shows the live or stored stream at a path of this page's node. For a live one, it prefers the address
// that does not expire, if the node allows it. Only a signature tells a stored one from the others of its room.
export const playStream = (title, folder, { isLive }) => guarded(async () => {
  const [Hls, signed] = await Promise.all([load(), request("POST", `${folder}/url`, { validSeconds })]);
  const isPublic = isLive && !signed.required;
  const path = isPublic ? `${folder}/index.m3u8` : signed.path;
  const video = show(title, path, !isPublic && signed.expiresAt, isLive);
  const gone = isLive ? "The stream is over. If it was kept, play it under “Recordings”." : "The recording has been deleted, or its node is down.";

  const hls = new Hls({ enableWorker: false });
  hls.on(Hls.Events.ERROR, (_, e) => {
    if (e.fatal) $("player-fault").textContent = e.response?.code === 404 ? gone : `It doesn't play: ${e.details}. Open it again, or try the link below in another player.`;
  });
  hls.loadSource(here(path));
  hls.attachMedia(video);
  $("player").onclose = () => hls.destroy();
});

export const isPlayable = (name) => /\.(mp4|webm|ogg)$/.test(name);

export const playFile = (title, file) => guarded(async () => {
  const signed = await request("POST", `${file}/url`, { validSeconds });
  const video = show(title, signed.path, signed.expiresAt, false);
  video.onerror = () => ($("player-fault").textContent = "It doesn't play in this browser. Download it with the link below, and open it in another player.");
  video.src = here(signed.path);
  $("player").onclose = () => {
    video.removeAttribute("src");
    video.load(); // ends the download
  };
});
