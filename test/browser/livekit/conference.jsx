// LiveKit's ready-made meeting page, for two participants.
import { LiveKitRoom, VideoConference } from "@livekit/components-react";
import styles from "@livekit/components-styles" with { type: "text" };
import { createRoot } from "react-dom/client";
import { labelled, readFrame, tone } from "../random/devices.js";

const find = (selector) => document.querySelector(selector);
document.head.appendChild(document.createElement("style")).textContent = styles;

globalThis.peer = {
  join({ url, token, label }) {
    navigator.mediaDevices.getUserMedia = async ({ video }) => (video ? labelled(label) : tone(new AudioContext(), 440));
    createRoot(document.body.appendChild(document.createElement("div"))).render(
      <LiveKitRoom serverUrl={url} token={token} options={{ adaptiveStream: true, dynacast: true }} data-lk-theme="default" style={{ height: 600 }} audio video>
        <VideoConference />
      </LiveKitRoom>,
    );
  },
  chat({ text }) {
    find(".lk-chat-toggle").click();
    find(".lk-chat-form-input").value = text;
    find(".lk-chat-form-button").click();
  },
  look() {
    const tile = find('.lk-participant-tile[data-lk-local-participant="false"]');
    const video = tile?.querySelector("video");
    const chat = [".lk-participant-name", ".lk-message-body"].map((part) => find(`[data-lk-message-origin="remote"] ${part}`)?.textContent).join(": ");
    tile?.scrollIntoView(); // an adaptive stream pauses out of view
    return { tile: tile?.textContent ?? "", speaking: tile?.dataset.lkSpeaking ?? "", chat, ...(video ? readFrame(video) : { label: 0 }) };
  },
};
