// The pictures of a call: a tile for each person, and one for each shared screen.
import { $, el } from "./dom.js";

const tiles = new Map(); // key → tile

// play has a tile play these tracks and no others, by id.
function play(call, t, video, audio = []) {
  const ids = video ? [video, ...audio] : audio;
  for (const [id, stop] of t.playing) {
    if (ids.includes(id)) continue;
    stop();
    t.playing.delete(id);
  }
  for (const id of ids.filter((id) => !t.playing.has(id))) {
    const element = id === video ? t.video : t.item.appendChild(el("audio"));
    const detach = call.attach(id, element);
    t.playing.set(id, () => {
      detach();
      if (element !== t.video) element.remove();
    });
  }
}

// Firefox would stop at each video with the Tab key, though none has controls.
function tile(key, list) {
  const t = {
    video: el("video", { muted: true, autoplay: true, playsInline: true, tabIndex: -1 }),
    playing: new Map(), // id of a track → what ends it
    face: el("span", { className: "face", ariaHidden: "true" }),
    name: el("span", { className: "name" }),
  };
  t.item = el("li", {}, t.face, t.video, t.name);
  list.append(t.item);
  tiles.set(key, t);
  return t;
}

// show has a tile for each of these, and for nobody else: {key, name, note, video
// and audio (ids of tracks), screen, whole, mirrored, speaks}.
export function show(call, people) {
  const keys = new Set(people.map((p) => p.key));
  for (const [key, t] of tiles) {
    if (keys.has(key)) continue;
    play(call, t);
    t.item.remove();
    tiles.delete(key);
  }
  for (const p of people) {
    const t = tiles.get(p.key) ?? tile(p.key, $(p.screen ? "screens" : "people"));
    play(call, t, p.video, p.audio);
    t.video.hidden = !p.video;
    t.video.className = `${p.mirrored ? "mirrored" : ""} ${p.whole ? "whole" : ""}`;
    t.face.textContent = [...p.name][0].toUpperCase();
    t.name.textContent = p.note ? `${p.name} (${p.note})` : p.name;
    t.item.className = p.speaks ? "speaks" : "";
  }
  fit();
}

// fit gives the tiles of both lists the size at which they fill the window best.
function fit() {
  for (const list of [$("screens"), $("people")]) {
    const n = list.children.length;
    const gap = 8;
    const narrow = innerHeight > innerWidth ? 1 : 3 / 4; // the greatest height of a tile of width 1
    let best = { width: 0, height: 0 };
    for (let columns = 1; columns <= n; columns++) {
      const rows = Math.ceil(n / columns);
      const high = (list.clientHeight - gap * (rows - 1)) / rows;
      const width = Math.min((list.clientWidth - gap * (columns - 1)) / columns, (high * 16) / 9);
      const height = Math.min(high, width * narrow);
      if (width * height > best.width * best.height) best = { width, height };
    }
    list.style.setProperty("--width", `${Math.floor(best.width)}px`);
    list.style.setProperty("--height", `${Math.floor(best.height)}px`);
  }
}

new ResizeObserver(fit).observe($("stage"));
