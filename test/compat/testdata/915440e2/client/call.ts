// A program of release 915440e2. Do not adapt it to later packages.
import { Call, type CallOptions, type JoinOptions, type Participant } from "@fjord-media/client";

type User = { name: string };

const button = (textContent: string) => document.body.appendChild(Object.assign(document.createElement("button"), { textContent }));
const nameOf = (peer: Participant<User, unknown>) => peer.identity ?? peer.metadata?.name;

export function start(url: string, token: string): void {
  const options: CallOptions<User, unknown> = { pool: true };
  const keep: JoinOptions = { keepDevices: true };
  const call = new Call(options);
  call.camera.constraints = { video: { width: 640, height: 360, frameRate: 10 } };
  call.show(document.body.appendChild(document.createElement("main")));
  call.on("changed", () => {
    document.title = call.getParticipants().map(nameOf).join();
  });

  button("Join").onclick = () => call.join(url, token, { name: "Ben" }, keep).catch(console.error);
  button("Publish").onclick = () => Promise.all([call.camera.start(), call.microphone.start()]).catch(console.error);
  button("Leave").onclick = () => call.disconnect(keep);
}
