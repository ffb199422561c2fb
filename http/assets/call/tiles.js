// @ts-check
// One tile of the stage: a video or an initial, with its caption and buttons.
import { drawLevel } from "./connection.js";
import { make, makeBadge, setSymbol, setText } from "./elements.js";
import { call } from "./session.js";
import { t } from "./texts.js";

/**
 * @typedef {object} View What a tile shows.
 * @property {string} key
 * @property {string} name
 * @property {import("./attendees.js").Attendee} attendee
 * @property {import("./attendees.js").Track} [video]
 * @property {boolean} [extra] a screen or a further camera, beside the attendee's own tile
 * @property {boolean} [mirrored]
 */

/** @param {string} name */
const hueOf = (name) => [...name].reduce((sum, letter) => (sum * 31 + (letter.codePointAt(0) ?? 0)) % 360, 0);

// A frame may lack the permission.
const hasFullScreen = document.fullscreenEnabled ?? "webkitEnterFullscreen" in HTMLVideoElement.prototype;

/** A camera fills its tile if this much of it stays visible, as of 16:9 in a tile of 4:3. */
const MIN_VISIBLE = 0.73;

export class Tile {
  // Firefox would stop at each video with the Tab key, though none has controls.
  #video = make("video", { tabIndex: -1, ariaHidden: "true" });
  #face = make("span", { className: "face", ariaHidden: "true" });
  #badge = makeBadge();
  #name = make("bdi", { className: "name" });
  #muted = make("span", { role: "img", className: "muted" });
  #hand = make("span", { role: "img", className: "hand" });
  #connection = make("span", { role: "img" });
  #note = make("span", { className: "note" });
  #pin = make("button", { type: "button" });
  #fullScreen = make("button", { type: "button" });
  /** @type {string | undefined} */
  #trackId;
  #detach = () => {};
  #resizes = new ResizeObserver(() => this.#fit());

  /** @param {() => void} togglePin */
  constructor(togglePin) {
    const caption = make("span", { className: "caption" }, this.#muted, this.#badge, this.#name, this.#connection);
    const tools = make("span", { className: "tools" }, this.#pin, this.#fullScreen);
    this.item = make("li", {}, this.#face, this.#video, this.#note, caption, this.#hand, tools);
    this.#pin.onclick = togglePin;
    this.item.onclick = ({ target }) => {
      if (matchMedia("(hover: none)").matches && this.item.parentElement?.id === "people" && !tools.contains(/** @type {Node} */ (target))) togglePin();
    };
    this.#fullScreen.onclick = this.#video.ondblclick = () => this.#toggleFullScreen();
    this.#video.onresize = () => {
      const { videoWidth, videoHeight } = this.#video;
      if (videoHeight) this.item.style.setProperty("--aspect", String(videoWidth / videoHeight));
      this.#fit();
    };
    this.#resizes.observe(this.item);
    setSymbol(this.#muted, "microphoneOff", t("muted"));
    setSymbol(this.#hand, "hand", t("handRaised"));
  }

  /**
   * @param {View} view
   * @param {boolean} pinned
   */
  draw({ name, attendee, video, extra = false, mirrored = false }, pinned) {
    if (video?.trackId !== this.#trackId) {
      this.#detach();
      this.#trackId = video?.trackId;
      this.#detach = video ? call.attach(video.trackId, this.#video) : () => {};
    }
    const note = video?.error ? t("videoUnplayable") : video?.suspended ? t("videoPaused") : "";
    // The client asks for a video only while its element has a size, so the element cannot wait for it.
    this.#video.hidden = !video || Boolean(video.error);
    this.#video.classList.toggle("mirrored", mirrored);
    this.#face.hidden = Boolean(video?.track) || Boolean(note);
    this.#face.style.setProperty("--hue", String(hueOf(attendee.plainName)));
    this.#note.hidden = !note;
    this.#muted.hidden = extra || !attendee.muted || attendee.component;
    this.#badge.hidden = !attendee.verified;
    this.#hand.hidden = extra || !attendee.hand;
    this.#fullScreen.hidden = !(video?.track && hasFullScreen) && document.fullscreenElement !== this.item;
    this.#connection.hidden = extra || attendee.connection === "unknown";
    drawLevel(this.#connection, attendee.connection);
    this.item.classList.toggle("camera", video !== attendee.screen && !extra && !attendee.component);
    this.item.dataset.peer = attendee.id;
    this.item.classList.toggle("speaks", attendee.speaking && !extra);
    setText(this.#face, ([...attendee.plainName][0] ?? "").toUpperCase());
    setText(this.#name, name);
    setText(this.#note, note);
    setSymbol(this.#pin, "pin", t(pinned ? "unpin" : "pin", { name }), pinned);
    setSymbol(this.#fullScreen, "fullScreen", document.fullscreenElement === this.item ? t("exitFullScreen") : t("fullScreen", { name }));
  }

  remove() {
    this.#detach();
    this.#resizes.disconnect();
    this.item.remove();
  }

  #fit() {
    const ratio = (this.#video.videoWidth * this.item.clientHeight) / (this.#video.videoHeight * this.item.clientWidth);
    this.item.classList.toggle("similar", Math.min(ratio, 1 / ratio) >= MIN_VISIBLE);
  }

  #toggleFullScreen() {
    if (document.fullscreenElement) return document.exitFullscreen();
    if (document.fullscreenEnabled) return this.item.requestFullscreen();
    // An iPhone shows only a video in full screen, and pauses it afterwards. The client resumes it.
    /** @type {{webkitEnterFullscreen?(): void}} */ (this.#video).webkitEnterFullscreen?.();
  }
}
