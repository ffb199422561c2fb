// The dialogs that let participants and encoders into a room.
import { encode } from "uqr";
import { publicURL } from "./address.js";
import { ask } from "./api.js";
import { $, onPress } from "./dom.js";
import { short } from "./format.js";
import { may, request } from "./session.js";
import { copier, guarded } from "./view.js";

const usualLifetime = "86400"; // seconds; "" is the room's

// invite makes links to a call in the room, for guests and for a host, and shows them.
export const invite = (path) => guarded(async () => {
  const select = $("lifetime");
  let lifetime = usualLifetime; // of the links that are shown
  const [guest, host] = await makeLinks(path, lifetime);
  showLinks(guest, host);
  select.value = lifetime;
  $("invitation-fault").hidden = true;
  select.onchange = async () => {
    const chosen = select.value;
    $("invitation-fault").hidden = true;
    try {
      const links = await makeLinks(path, chosen);
      if (select.value !== chosen || !$("invitation").open) return; // a later choice follows
      showLinks(...links);
      lifetime = chosen;
    } catch (e) {
      Object.assign($("invitation-fault"), { hidden: false, textContent: e.message });
      select.value = lifetime;
    }
  };
  onPress($("revoke-links"), async () => {
    if (!confirm("Revoke all links to this room, and make new ones? Those who are in the call stay.")) return;
    $("invitation-fault").hidden = true;
    try {
      const links = await request("POST", `${path}/revoke_invitations`, { chat: true, ...validity(lifetime) });
      showLinks(links, { url: links.hostUrl });
      $("copied").textContent = "The earlier links are revoked. These are new.";
    } catch (e) {
      Object.assign($("invitation-fault"), { hidden: false, textContent: e.message });
    }
  });
  $("invitation").showModal();
  await showRecordingAdvice(path, host);
});

const validity = (lifetime) => (lifetime ? { validSeconds: Number(lifetime) } : { permanent: true });

async function makeLinks(path, lifetime) {
  const link = (options) => request("POST", `${path}/invitation`, { ...options, ...validity(lifetime) });
  const host = await link({ host: true }).catch((e) => (e.status === 501 ? undefined : Promise.reject(e)));
  return [await link(host && { chat: true }), host];
}

// showRecordingAdvice asks as the call page does, which this node answers only for the rooms that it routes.
async function showRecordingAdvice(path, host) {
  $("host-records").hidden = true;
  $("recording-advice").textContent = "";
  if (!host || !path.startsWith("/room/")) return;
  const { recordable, recordingAdvice = "" } = await ask("", "POST", "/call/info", { invitation: new URL(host.url).hash.slice(1) });
  $("host-records").hidden = !recordable;
  $("recording-advice").textContent = recordingAdvice;
}

// host is missing for a room on a Fishjam node, which has no host links.
function showLinks({ url, expiresAt }, host) {
  const link = $("link-to-call");
  link.href = link.textContent = url;
  $("until").textContent = expiresAt ? new Date(expiresAt).toLocaleString([], { dateStyle: "medium", timeStyle: "short" }) : "you end the room";
  $("reach").hidden = !/^(localhost|127\..*|\[::1\])$/.test(new URL(url).hostname);
  $("copied").textContent = "";
  $("host-invitation").hidden = $("copy-host-link").hidden = !host;
  $("link-for-host").href = host?.url ?? "";
  $("copy-link").onclick = copier(url, "link", $("copied"));
  $("copy-host-link").onclick = copier(host?.url, "link", $("copied"));
  draw($("qr"), encode(url, { border: 4 }).data); // readers want that margin
}

// apiOfPage stands in for the server's ports, which a project's key cannot list.
const apiOfPage = () => ({ name: "api", tls: location.protocol === "https:", port: Number(location.port) || 80 });

// makeStreamKey adds a peer for an encoder, and shows its key. The peer is exempt, because an encoder cannot wait for a host.
// So it must not subscribe: RTMP sends the key in clear text, and WHEP would play a locked room with it.
export const makeStreamKey = (path, room) => guarded(async () => {
  const { ports } = may.seeServer ? await request("GET", "/cluster/ports") : { ports: [apiOfPage()] };
  const encoder = { type: "webrtc", exempt: true, permissions: { subscribe: false }, attributes: { name: "Encoder" } };
  const { peer, peer_websocket_url: socket } = await request("POST", `${path}/peer`, encoder);
  const { streamKey } = await request("POST", `${path}/peer/${peer.id}/stream_key`).catch(async (e) => {
    await request("DELETE", `${path}/peer/${peer.id}`);
    throw e;
  });
  const rtmp = ports.find((p) => p.name === "rtmp");
  const server = publicURL(socket.replace(/\/socket\/peer\/websocket$/, ""), ports.find((p) => p.name === "api"));
  $("whip-url").value = `${server}/whip/${encodeURIComponent(room.id)}`;
  $("rtmp-server").hidden = !rtmp || Number(rtmp.reached.split(":").pop() || rtmp.port) !== rtmp.port; // a proxy may expect RTMPS
  $("rtmp-url").value = rtmp ? `rtmp://${rtmp.reached || `${location.hostname}:${rtmp.port}`}/live` : "";
  $("stream-key").value = streamKey;
  $("encoder-codec").hidden = room.config.videoCodec !== "vp8";
  $("encoder-peer").textContent = short(peer.id);
  $("key-copied").textContent = "";
  $("copy-stream-key").onclick = copier(streamKey, "key", $("key-copied"));
  $("encoder").showModal();
});

// draw paints a pixel for each module.
function draw(canvas, rows) {
  canvas.width = canvas.height = rows.length;
  const g = canvas.getContext("2d");
  g.fillStyle = "#fff";
  g.fillRect(0, 0, canvas.width, canvas.height);
  g.fillStyle = "#000";
  rows.forEach((row, y) => row.forEach((dark, x) => dark && g.fillRect(x, y, 1, 1)));
}
