// A program of release 1528153. Do not adapt it to later packages.
import { Call, type CallOptions, type ErrorCode, type FjordError, listDevices, type ReconnectConfig } from "@fjord-media/client";

type User = { name: string };

const texts: Partial<Record<ErrorCode, string>> = { removed: "The host has removed you." };
const report = (error: FjordError) => console.error(texts[error.code] ?? error.message);
const button = (textContent: string) => document.body.appendChild(Object.assign(document.createElement("button"), { textContent }));

export function start(url: string, token: string): void {
  const reconnect: ReconnectConfig = { maxAttempts: 5 };
  const options: CallOptions<User> = { reconnect };
  const call = new Call<User>(options);
  let publishing = false;
  call.camera.constraints = { video: { width: 640, height: 360, frameRate: 10 } };
  call.show(document.body.appendChild(document.createElement("main")));

  async function publish() {
    publishing = true;
    await call.camera.start();
    await call.microphone.start((await listDevices()).microphones[0]?.deviceId);
  }

  async function join() {
    await call.join(url, token, { name: "Ben" });
    if (publishing) await publish();
  }

  button("Join").addEventListener("click", () => join().catch(report));
  button("Publish").addEventListener("click", () => publish().catch(report));
  button("Leave").addEventListener("click", call.disconnect.bind(call));
}
