import { FjordError } from "./errors.js";

export function mediaDevices(): MediaDevices {
  if (navigator.mediaDevices) return navigator.mediaDevices;
  if (globalThis.isSecureContext)
    throw new FjordError("unsupported", "This browser gives pages no camera and no microphone.", undefined, { reason: "no-devices" });
  throw new FjordError("no-https", "Cameras, microphones and screens need HTTPS.");
}

/** Browsers show names, and more than one of each, only once the page may use a device. */
export async function listDevices(): Promise<Record<"cameras" | "microphones" | "speakers", MediaDeviceInfo[]>> {
  const all = await mediaDevices().enumerateDevices();
  const ofKind = (kind: MediaDeviceKind) => all.filter((device) => device.kind === kind);
  return { cameras: ofKind("videoinput"), microphones: ofKind("audioinput"), speakers: ofKind("audiooutput") };
}

type Batch = { constraints: MediaStreamConstraints; stream: Promise<MediaStream> };
let collecting: Batch | undefined;

/** Opens a camera or a microphone. Two that are requested together share one permission prompt. */
export async function openDevice(kind: "audio" | "video", constraints: MediaTrackConstraints): Promise<MediaStream> {
  const devices = mediaDevices();
  if (!collecting || collecting.constraints[kind]) {
    const both: MediaStreamConstraints = {};
    const stream = Promise.resolve().then(() => {
      collecting = undefined;
      return devices.getUserMedia(both);
    });
    collecting = { constraints: both, stream };
  }
  const batch = collecting;
  batch.constraints[kind] = constraints;
  const shared = () => Object.keys(batch.constraints).length > 1;
  try {
    const stream = await batch.stream;
    return shared() ? new MediaStream(stream.getTracks().filter((track) => track.kind === kind)) : stream;
  } catch (error) {
    // The other device may be the one that failed. Browsers remember a refusal, but Chromium
    // would prompt again after a dismissal.
    if (!shared() || /dismiss/i.test((error as Error).message)) throw error;
    return devices.getUserMedia({ [kind]: constraints });
  }
}
