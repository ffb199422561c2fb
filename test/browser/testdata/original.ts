// An application of the published ts-client 0.5. It is type-checked and run on that package and
// on ours; both must tell the same story.
import * as sdk from "@fishjam-dev/ts-client";
import { FishjamClient, type MessageEvents, type Peer, type TrackContext, WebRTCEndpoint } from "@fishjam-dev/ts-client";

type Named = { name: string };
type Events = MessageEvents<Named, Named>;
type Client = FishjamClient<Named, Named>;

function named(raw: unknown): Named {
  if (typeof (raw as Named)?.name !== "string") throw new Error("no name");
  return raw as Named;
}

const next = (client: Client, event: keyof Events) => new Promise<void>((resolve) => client.once(event, () => resolve()));

function record(client: Client): string[] {
  const story: string[] = [];
  const of = (x: Peer<Named, Named> | TrackContext<Named, Named>) => JSON.stringify([x.metadata, x.rawMetadata, x.metadataParsingError?.message]);
  for (const event of ["socketOpen", "authSuccess", "disconnected"] as const) client.on(event, () => story.push(event));
  for (const event of ["peerJoined", "peerUpdated", "peerLeft"] as const) client.on(event, (peer) => story.push(`${event} ${of(peer)}`));
  for (const event of ["trackAdded", "trackReady", "trackUpdated", "trackRemoved"] as const) {
    client.on(event, (c) => story.push(`${event} ${of(c)} ${c.track?.kind} ${c.stream?.getTracks().length} ${c.simulcastConfig?.enabled}`));
  }
  const local = [
    "localTrackAdded", "localTrackRemoved", "localTrackReplaced", "localTrackEncodingBandwidthSet", "localTrackEncodingEnabled",
    "localTrackEncodingDisabled", "localEndpointMetadataChanged", "localTrackMetadataChanged", "targetTrackEncodingRequested",
  ] as const;
  for (const event of local) client.on(event, (detail: object) => story.push(`${event} ${Object.keys(detail).sort()}`));
  client.on("joined", (_, peers, components) => story.push(`joined ${peers.map((p) => of(p) + p.tracks.size)} ${components.length}`));
  return story;
}

export async function run(host: string, tokens: string[]): Promise<string[]> {
  const a: Client = new FishjamClient();
  const b: Client = new FishjamClient({ peerMetadataParser: named, trackMetadataParser: named });
  const [ofA, ofB] = [record(a), record(b)];
  const notes: unknown[] = [a.status, a.getLocalEndpoint(), sdk.AUTH_ERROR_REASONS, sdk.isAuthError("room not found"), new WebRTCEndpoint().getRemoteTracks()];
  const step = async (client: Client, event: keyof Events, action: () => unknown) => Promise.all([next(client, event), action()]);

  await step(a, "joined", () => a.connect({ token: tokens[0], peerMetadata: { name: "a" }, signaling: { host } }));
  const stream = await navigator.mediaDevices.getUserMedia({ video: { width: 640, height: 360, frameRate: 10 } });
  const [camera] = stream.getTracks();
  const id = await a.addTrack(camera, stream, { name: "camera" }, { enabled: true, activeEncodings: ["l", "m", "h"], disabledEncodings: [] }, 900);
  await Promise.all([next(a, "peerJoined"), step(b, "trackReady", () => b.connect({ token: tokens[1], peerMetadata: { name: "b" }, signaling: { host } }))]);
  notes.push(a.status, id.startsWith(`${a.getLocalEndpoint()?.id}:`), a.getLocalEndpoint()?.tracks.get(id)?.metadata, b.getRemoteTracks()[id].vadStatus);
  notes.push([b.getRemotePeers(), b.getRemoteEndpoints(), b.getRemoteComponents()].map((all) => Object.keys(all).length), (await b.getStatistics()).size > 0);

  b.setTargetTrackEncoding(id, "l");
  notes.push(await a.setEncodingBandwidth(id, "h", 700));
  a.disableTrackEncoding(id, "h");
  await step(b, "peerUpdated", () => a.updatePeerMetadata({ name: "a2" }));
  await step(b, "peerUpdated", () => a.updatePeerMetadata({} as Named));
  await step(b, "trackUpdated", () => a.updateTrackMetadata(id, { name: "camera2" }));
  a.enableTrackEncoding(id, "h");
  await step(b, "trackUpdated", () => a.replaceTrack(id, camera.clone(), { name: "camera3" }));
  await step(b, "trackRemoved", () => a.removeTrack(id));
  await step(b, "peerLeft", () => a.disconnect());
  b.disconnect();
  return [...ofA, ...ofB, ...notes.map((note) => JSON.stringify(note))];
}
