// A backend that streams rooms as HLS, with livekit-server-sdk.
import { importPackage, serve } from "./child.js";

const sdk = await importPackage("livekit-server-sdk");
let credentials;
const client = (url) => new sdk.EgressClient(url, ...credentials);
const asJSON = (info) => info.toJson();

serve({
  configure(settings) {
    ({ credentials } = settings);
  },
  async startRoomComposite({ url, room, segments, file, encoding }) {
    const outputs = { segments: sdk.SegmentedFileOutput.fromJson(segments), file: file && sdk.EncodedFileOutput.fromJson(file) };
    return asJSON(await client(url).startRoomCompositeEgress(room, outputs, { encodingOptions: sdk.EncodingOptions.fromJson(encoding) }));
  },
  start: async ({ url, request }) => asJSON(await client(url).startEgress(sdk.StartEgressRequest.fromJson(request))),
  stop: async ({ url, egressId }) => asJSON(await client(url).stopEgress(egressId)),
  get: async ({ url, egressId }) => asJSON((await client(url).listEgress({ egressId }))[0]),
  look: () => ({}),
});
