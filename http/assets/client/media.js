// What a peer of a page sends: camera and microphone, or a test picture with a tone.

// noCamera says why this page cannot ask for a camera at all; "" if it can.
export const noCamera = navigator.mediaDevices ? "" : "Cameras need HTTPS. Use the test pattern instead.";

// startDevices turns on a call's camera and microphone, or whichever of the two is there.
export async function startDevices(call) {
  if (noCamera) throw new Error(noCamera);
  const results = await Promise.allSettled([call.camera.start(), call.microphone.start()]);
  if (results.every(({ reason }) => reason)) throw new Error(`${results[0].reason} Or use the test pattern.`);
}

// startTestPicture has a call send a picture with the text that label returns, and a tone.
// It returns {restart, stop}; restart gives one of the call's devices its part again.
export function startTestPicture(call, label) {
  const { stream, stop } = synthetic(label);
  const restart = (device) => {
    const [track] = device === call.camera ? stream.getVideoTracks() : stream.getAudioTracks();
    device.use(new MediaStream([track.clone()]));
  };
  Object.assign(call.camera, { simulcast: false, metadata: { type: "test picture" } }); // words:ok: released pages read it
  restart(call.camera);
  restart(call.microphone);
  return { restart, stop };
}

// endCall leaves a call, joined or not, and ends its test picture if it has one.
export function endCall(call, testPicture) {
  call?.removeAllListeners().leave();
  testPicture?.stop();
}

function synthetic(label) {
  const canvas = Object.assign(document.createElement("canvas"), { width: 640, height: 360 });
  const g = canvas.getContext("2d");
  const hue = Math.floor(Math.random() * 360);
  const audio = new AudioContext();
  const tone = audio.createOscillator();
  const volume = audio.createGain();
  const out = audio.createMediaStreamDestination();
  tone.frequency.value = 200 + hue;
  volume.gain.value = 0;
  tone.connect(volume).connect(out);
  tone.start();
  let frame = 0;
  let next = 0; // when the tone sounds again
  g.scale(2, 2);
  const draw = () => {
    frame++;
    g.fillStyle = `hsl(${hue} 60% 35%)`;
    g.fillRect(0, 0, 320, 180);
    g.fillStyle = "#fff";
    g.font = "18px system-ui";
    g.fillText(label(), 12, 28);
    g.fillText(new Date().toLocaleTimeString(), 12, 54);
    g.beginPath();
    g.arc(160 + 120 * Math.cos(frame / 15), 115 + 40 * Math.sin(frame / 15), 16, 0, 7);
    g.fill();
    const now = audio.currentTime;
    if (now < next) return;
    next = now + 2;
    volume.gain.setTargetAtTime(0.1, now, 0.01);
    volume.gain.setTargetAtTime(0, now + 0.4, 0.01);
  };
  draw();
  const timer = setInterval(draw, 66);
  const stream = new MediaStream([...canvas.captureStream(15).getVideoTracks(), ...out.stream.getAudioTracks()]);
  return {
    stream,
    stop() {
      clearInterval(timer);
      tone.stop();
      audio.close();
      for (const track of stream.getTracks()) track.stop();
    },
  };
}
