// What a peer of a page sends: camera and microphone, or a test picture with a tone.

// noCamera says why this page cannot ask for a camera at all; "" if it can.
export const noCamera = navigator.mediaDevices ? "" : "Cameras need HTTPS. Use the test pattern instead.";

// startDevices turns on a call's camera and microphone, or whichever of the two is there.
export async function startDevices(call) {
  if (noCamera) throw new Error(noCamera);
  const results = await Promise.allSettled([call.camera.start(), call.microphone.start()]);
  if (results.every(({ reason }) => reason)) throw new Error(`${results[0].reason} Or use the test pattern.`);
}

// startTestPicture has a call send the test pattern with the text that label returns, and the test tone.
export function startTestPicture(call, label) {
  Object.assign(call.camera, { simulcast: false, metadata: { type: "test picture" } }); // words:ok: released pages read it
  call.camera.use(testPattern(label));
  call.microphone.use(testTone());
}

// generate calls step periodically until the stream is stopped, and then end.
function generate(stream, periodMs, step, end = () => {}) {
  const timer = setInterval(() => {
    if (stream.getTracks().some(({ readyState }) => readyState === "live")) return step();
    clearInterval(timer);
    end();
  }, periodMs);
  step();
  return stream;
}

// testPattern is a moving video with the text that label returns.
export function testPattern(label) {
  const canvas = Object.assign(document.createElement("canvas"), { width: 640, height: 360 });
  const g = canvas.getContext("2d");
  const hue = Math.floor(Math.random() * 360);
  let frame = 0;
  g.scale(2, 2);
  return generate(canvas.captureStream(15), 66, () => {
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
  });
}

// testTone beeps every two seconds.
export function testTone() {
  if (!window.AudioContext) throw new Error("This browser cannot make a test tone.");
  const audio = new AudioContext();
  const tone = new OscillatorNode(audio, { frequency: 200 + Math.random() * 360 });
  const volume = new GainNode(audio, { gain: 0 });
  const out = audio.createMediaStreamDestination();
  tone.connect(volume).connect(out);
  tone.start();
  const beep = () => {
    if (audio.state === "suspended") audio.resume().catch(() => {}); // it was made before the first click
    volume.gain.setTargetAtTime(0.1, audio.currentTime, 0.01);
    volume.gain.setTargetAtTime(0, audio.currentTime + 0.4, 0.01);
  };
  return generate(out.stream, 2000, beep, () => audio.close());
}
