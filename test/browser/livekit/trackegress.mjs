// A backend that records single participants and tracks, and the participants that it records.
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { importPackage, serve } from "./child.js";

const sdk = await importPackage("livekit-server-sdk");
const rtc = await importPackage("@livekit/rtc-node");
const { EgressStatus: Status, DirectFileOutput, EncodedFileOutput } = sdk;
const { SOURCE_CAMERA, SOURCE_MICROPHONE, SOURCE_SCREENSHARE } = rtc.TrackSource;

const roomName = "talk";
const small = { width: 320, height: 180, framerate: 10 };
const infos = new Map(); // the newest of each egress
const arrivals = new EventEmitter();
const people = {};
let credentials, rooms, egress;

async function until(holds) {
  while (!holds()) await once(arrivals, "webhook");
}

async function reach(status, ...started) {
  const newest = () => started.map(({ egressId }) => infos.get(egressId));
  await until(() => newest().every((info) => info?.status >= status));
  for (const info of newest()) assert.equal(info.status, status, info.toJsonString());
  return newest();
}

// join publishes a tone, and videos of one brightness each: { name: [source, codec, luma] }.
async function join(url, identity, hertz, videos) {
  const token = new sdk.AccessToken(...credentials, { identity });
  token.addGrant({ room: roomName, roomJoin: true });
  const room = new rtc.Room();
  await room.connect(url.replace("http", "ws"), await token.toJwt());
  const publish = async (track, options) => (await room.localParticipant.publishTrack(track, new rtc.TrackPublishOptions({ simulcast: false, ...options }))).sid;

  const [microphone, sent, captures] = [new rtc.AudioSource(48000, 1, 200), new EventEmitter(), []];
  const sids = { microphone: await publish(rtc.LocalAudioTrack.createAudioTrack("microphone", microphone), { source: SOURCE_MICROPHONE }) };
  for (const [name, [source, videoCodec, luma]] of Object.entries(videos)) {
    const [camera, picture] = [new rtc.VideoSource(160, 90), new Uint8Array((160 * 90 * 3) / 2).fill(128).fill(luma, 0, 160 * 90)];
    sids[name] = await publish(rtc.LocalVideoTrack.createVideoTrack(name, camera), { source, videoCodec });
    captures.push(() => camera.captureFrame(new rtc.VideoFrame(picture, 160, 90, rtc.VideoBufferType.I420)));
  }

  const tone = Int16Array.from({ length: 4800 }, (_, i) => 12000 * Math.sin((2 * Math.PI * hertz * i) / 48000));
  (async () => {
    while (room.isConnected) {
      for (const capture of captures) capture();
      await microphone.captureFrame(new rtc.AudioFrame(tone, 48000, 1, tone.length));
      sent.emit("frame");
    }
  })();
  const talk = async (seconds) => {
    for (let n = 0; n < 10 * seconds; n++) await once(sent, "frame");
  };
  people[identity] = { room, sids, talk };
  return people[identity];
}

const { VP8, H264, VP9, AV1 } = rtc.VideoCodec;
const joinAna = (url) => join(url, "ana", 500, { camera: [SOURCE_CAMERA, VP8, 235], screen: [SOURCE_SCREENSHARE, VP9, 160] });
const joinBob = (url, more) => join(url, "bob", 900, { camera: [SOURCE_CAMERA, H264, 90], ...more });

const file = (filepath) => ({ file: new EncodedFileOutput({ filepath }) });
const segments = (playlistName) => ({ segments: new sdk.SegmentedFileOutput({ playlistName, segmentDuration: 1 }) });
const encodingOptions = new sdk.EncodingOptions(small);
const startEgress = (request) => egress.startEgress(sdk.StartEgressRequest.fromJson({ roomName, ...request }));

// keysOf checks that each result names the same object twice.
function keysOf(ended) {
  const playlists = ended.flatMap((info) => info.segmentResults).map((s) => ({ ...s, filename: s.playlistName, location: s.playlistLocation }));
  return [...ended.flatMap((info) => info.fileResults), ...playlists].map(({ filename, location, size, duration }) => {
    assert(decodeURIComponent(location).endsWith(`/${filename}`) && size > 0 && duration > 1e9, `${filename} at ${location}: ${size} bytes, ${duration} ns`);
    const pattern = filename.replace(/TR_[A-Z2-7]+/, "SID").replace(/\d{4}-\d\d-\d\dT\d{6}/, "TIME");
    return `${pattern}=${filename}`;
  });
}

async function eachKind({ first, second }) {
  const [ana, bob] = await Promise.all([joinAna(first), joinBob(second)]);
  const [camera, voice, composite, screen, person, passed, media] = await Promise.all([
    egress.startTrackEgress(roomName, new DirectFileOutput({ filepath: "{publisher_identity}/{track_type}-{track_source}.mp4" }), ana.sids.camera),
    egress.startTrackEgress(roomName, new DirectFileOutput({ filepath: "voice/" }), bob.sids.microphone),
    egress.startTrackCompositeEgress(roomName, { ...file("pair-{publisher_identity}"), ...segments("live/pair") }, { audioTrackId: bob.sids.microphone, videoTrackId: ana.sids.camera, encodingOptions }),
    egress.startParticipantEgress(roomName, "ana", segments("live/{publisher_identity}"), { screenShare: true, encodingOptions }),
    egress.startParticipantEgress(roomName, "bob", file(""), { encodingOptions }),
    startEgress({ media: { videoTrackId: bob.sids.camera }, preset: "PASSTHROUGH", outputs: [{ file: { filepath: "passed" } }] }),
    startEgress({ media: { audio: { routes: [{ participantIdentity: "ana" }] } }, outputs: [{ file: { filepath: "media" } }] }),
  ]);
  assert.deepEqual([camera, composite, person, media].map(({ request }) => request.case), ["track", "trackComposite", "participant", "egress"]);
  assert.equal(camera.fileResults[0].filename, "ana/video-camera.webm");
  await reach(Status.EGRESS_ACTIVE, camera, voice, composite, screen, person, passed, media);
  await ana.talk(3);

  await ana.room.localParticipant.unpublishTrack(ana.sids.camera);
  const ended = await reach(Status.EGRESS_COMPLETE, camera);
  await reach(Status.EGRESS_ACTIVE, composite, screen);
  await bob.room.disconnect();
  ended.push(...(await reach(Status.EGRESS_COMPLETE, voice, composite, person, passed)));
  await reach(Status.EGRESS_ACTIVE, screen);
  await ana.room.disconnect();
  ended.push(...(await reach(Status.EGRESS_COMPLETE, screen)));
  await egress.stopEgress(media.egressId); // it outlasts its participant
  return keysOf([...ended, ...(await reach(Status.EGRESS_COMPLETE, media))]);
}

async function withRoom({ first, second }) {
  const config = { tracks: { filepath: "tracks/{publisher_identity}-{track_source}" }, participant: { advanced: small, fileOutputs: [{ filepath: "people/{publisher_identity}" }] } };
  await rooms.createRoom({ name: roomName, egress: sdk.RoomEgress.fromJson(config) });
  const [ana, bob] = await Promise.all([joinAna(first), joinBob(second, { screen: [SOURCE_SCREENSHARE, AV1, 160] })]);
  await until(() => infos.size >= 8);
  await reach(Status.EGRESS_ACTIVE, ...infos.values());
  await ana.talk(3);
  await Promise.all([ana.room.disconnect(), bob.room.disconnect()]);
  return keysOf(await reach(Status.EGRESS_COMPLETE, ...infos.values()));
}

// The test restarts the server between these two.
async function beforeRestart({ url }) {
  const ana = await joinAna(url);
  const started = await Promise.all([
    egress.startTrackEgress(roomName, new DirectFileOutput({ filepath: "camera" }), ana.sids.camera),
    egress.startParticipantEgress(roomName, "ana", file("ana"), { encodingOptions }),
  ]);
  await reach(Status.EGRESS_ACTIVE, ...started);
  await ana.talk(3);
}

// Its tracks have new sids and are darker, as the client has joined again.
async function afterRestart({ url }) {
  await people.ana.room.disconnect();
  const ana = await join(url, "ana", 900, { screen: [SOURCE_SCREENSHARE, VP8, 160], camera: [SOURCE_CAMERA, VP8, 90] });
  await ana.talk(3);
  await ana.room.disconnect();
  return keysOf(await reach(Status.EGRESS_COMPLETE, ...infos.values()));
}

// toGoogle records through both kinds of request, and returns all that the server has said about them.
async function toGoogle({ second, gcp }) {
  const ana = await join(second, "ana", 500, {});
  const track = (value) => egress.startTrackEgress(roomName, new DirectFileOutput({ filepath: "voice", output: { case: "gcp", value } }), ana.sids.microphone);
  await assert.rejects(track({ ...gcp, bucket: "other" }), { status: 400, message: /invalid storage settings: gcp\.bucket was rejected/ });
  await assert.rejects(track({ ...gcp, credentials: '{"type":"external_account"}' }), { status: 400, message: /invalid storage settings: gcp\.credentials .* service_account/ });

  const outputs = [{ file: { filepath: "calls/talk.mp4" } }, { segments: { playlistName: "live/all", segmentDuration: 1 } }];
  const started = [await track(gcp), await startEgress({ template: { audioOnly: true }, outputs, storage: { gcp } })];
  await reach(Status.EGRESS_ACTIVE, ...started);
  await ana.talk(3);
  for (const { egressId } of started) await egress.stopEgress(egressId);

  const ended = await reach(Status.EGRESS_COMPLETE, ...started);
  await ana.room.disconnect();
  return JSON.stringify([started, ended, await egress.listEgress()]);
}

serve({
  toGoogle,
  eachKind,
  withRoom,
  beforeRestart,
  afterRestart,
  listen({ url, credentials: keys, hookOrigin }) {
    credentials = keys;
    [rooms, egress] = [new sdk.RoomServiceClient(url, ...keys), new sdk.EgressClient(url, ...keys)];
    const receiver = new sdk.WebhookReceiver(...keys);
    const server = createServer(async (request, response) => {
      const { egressInfo: info } = await receiver.receive(await text(request), request.headers.authorization);
      if (info && !(infos.get(info.egressId)?.status > info.status)) infos.set(info.egressId, info);
      arrivals.emit("webhook");
      response.end();
    });
    return new Promise((done) => server.listen(new URL(hookOrigin).port, done));
  },
  look: () => [...infos.values()].map((info) => info.toJsonString()), // for the log of a failed test
});
