// A viewer of a stream, with the defaults of hls.js.
import Hls from "hls.js";

const video = document.body.appendChild(Object.assign(document.createElement("video"), { autoplay: true, width: 160 }));
const state = { faults: [], newest: -1, playing: -1, stall: 0 };

// watchStalls notes the longest time, in seconds, for which the position has not advanced.
function watchStalls() {
  let [position, since] = [video.currentTime, performance.now()];
  setInterval(() => {
    if (video.currentTime !== position) [position, since] = [video.currentTime, performance.now()];
    state.stall = Math.max(state.stall, (performance.now() - since) / 1000);
  }, 50);
}

globalThis.peer = {
  play({ url }) {
    const hls = new Hls();
    hls.on(Hls.Events.ERROR, (_, { fatal, details, error }) => {
      console.info(`${new Date().toISOString()} ${details}: ${error?.message}`);
      if (fatal) state.faults.push(details);
    });
    hls.on(Hls.Events.LEVEL_UPDATED, (_, { details }) => Object.assign(state, { newest: details.endSN }));
    hls.on(Hls.Events.FRAG_CHANGED, (_, { frag }) => Object.assign(state, { playing: frag.sn }));
    video.addEventListener("error", () => state.faults.push(video.error.message));
    hls.loadSource(url);
    hls.attachMedia(video);
  },
  watchStalls,
  look: () => ({ ...state, frames: video.webkitDecodedFrameCount, audioBytes: video.webkitAudioDecodedByteCount }),
};
