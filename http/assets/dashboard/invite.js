// The dialog with a link to a call.
import { $, copy } from "./dom.js";
import { qr } from "./qr.js";

// host is missing where a node is too old for host links.
export function showInvitation({ url, expiresAt }, host) {
  const link = $("link-to-call");
  link.href = link.textContent = url;
  $("until").textContent = new Date(expiresAt).toLocaleString([], { dateStyle: "medium", timeStyle: "short" });
  $("reach").hidden = !/^(localhost|127\..*|\[::1\])$/.test(new URL(url).hostname);
  $("copied").textContent = "";
  $("host-invitation").hidden = $("copy-host-link").hidden = !host;
  $("link-for-host").href = host?.url ?? "";
  for (const [button, text] of [["copy-link", url], ["copy-host-link", host?.url]]) {
    $(button).onclick = async () => {
      await copy(text, $("invitation"));
      $("copied").textContent = "Copied.";
    };
  }
  draw($("qr"), qr(url));
  $("invitation").showModal();
}

// draw paints a pixel for each module, and the margin that readers want.
function draw(canvas, rows) {
  canvas.hidden = !rows; // the link is too long
  if (!rows) return;
  const margin = 4;
  canvas.width = canvas.height = rows.length + 2 * margin;
  const g = canvas.getContext("2d");
  g.fillStyle = "#fff";
  g.fillRect(0, 0, canvas.width, canvas.height);
  g.fillStyle = "#000";
  rows.forEach((row, y) => row.forEach((dark, x) => dark && g.fillRect(x + margin, y + margin, 1, 1)));
}
