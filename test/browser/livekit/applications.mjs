// The Egress calls of four applications, as of August 2026, with the checks that each makes on the
// responses and webhooks. Each returns the keys that the application then reads from the bucket.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { EventEmitter, once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { importPackage, serve } from "./child.js";
import { overProtobuf } from "./protobuf.js";

const sdk = await importPackage("livekit-server-sdk");
const rtc = await importPackage("@livekit/rtc-node");
const { EgressStatus: Status, EncodedFileOutput, EncodedFileType, S3Upload } = sdk;

const webhooks = [];
const arrivals = new EventEmitter();
let url, credentials, hookOrigin, bucket, rooms, egress;

async function webhook(path, { egressId }, event, status) {
  for (;;) {
    const own = webhooks.filter((w) => w.path === path && w.egressInfo?.egressId === egressId);
    const found = own.find((w) => w.event === event && w.egressInfo.status === status);
    if (found) return found;
    assert.equal(own.find((w) => w.event === "egress_ended")?.egressInfo.toJsonString(), undefined);
    await once(arrivals, "webhook");
  }
}

// join publishes a tone and a white camera. Its result waits until so many more seconds are sent.
async function join(name) {
  const token = new sdk.AccessToken(...credentials, { identity: "ana" });
  token.addGrant({ room: name, roomJoin: true });
  const room = new rtc.Room();
  await room.connect(url.replace("http", "ws"), await token.toJwt());
  const [microphone, camera] = [new rtc.AudioSource(48000, 1, 200), new rtc.VideoSource(160, 90)];
  const publish = (track, source) => room.localParticipant.publishTrack(track, new rtc.TrackPublishOptions({ source, simulcast: false }));
  await publish(rtc.LocalAudioTrack.createAudioTrack("microphone", microphone), rtc.TrackSource.SOURCE_MICROPHONE);
  await publish(rtc.LocalVideoTrack.createVideoTrack("camera", camera), rtc.TrackSource.SOURCE_CAMERA);
  const tone = Int16Array.from({ length: 9600 }, (_, i) => 12000 * Math.sin((2 * Math.PI * 500 * i) / 48000));
  const white = new Uint8Array((160 * 90 * 3) / 2).fill(128).fill(235, 0, 160 * 90);
  const sent = new EventEmitter();
  (async () => {
    while (room.isConnected) {
      camera.captureFrame(new rtc.VideoFrame(white, 160, 90, rtc.VideoBufferType.I420));
      await microphone.captureFrame(new rtc.AudioFrame(tone, 48000, 1, tone.length));
      sent.emit("frame");
    }
  })();
  return async (seconds) => {
    for (let n = 0; n < 5 * seconds; n++) await once(sent, "frame");
  };
}

const s3 = (more) => ({ case: "s3", value: new S3Upload({ ...bucket, ...more }) });

async function liveKitMeet() {
  const roomName = "abcd-1234";
  const talk = await join(roomName);
  const running = async () => (await egress.listEgress({ roomName })).filter(({ status }) => status < 2);
  assert.deepEqual(await running(), []);
  const filepath = `${new Date().toISOString()}-${roomName}.mp4`;
  const info = await egress.startRoomCompositeEgress(roomName, { file: new EncodedFileOutput({ filepath, output: s3() }) }, { layout: "speaker" });
  assert.equal((await running()).length, 1, "a second start must get 409");
  await webhook("/all", info, "egress_updated", Status.EGRESS_ACTIVE);
  assert((await rooms.listRooms([roomName]))[0].activeRecording, "the button follows it");
  await talk(2);
  await Promise.all((await running()).map(({ egressId }) => egress.stopEgress(egressId)));
  assert.deepEqual(await running(), []);
  await webhook("/all", info, "egress_ended", Status.EGRESS_COMPLETE);
  assert(!(await rooms.listRooms([roomName]))[0].activeRecording);
  return [filepath];
}

async function openViduMeet() {
  const roomName = "team_room-x1y2";
  await rooms.createRoom({ name: roomName, metadata: JSON.stringify({ createdBy: "openviduMeet" }) });
  const talk = await join(roomName);
  assert((await rooms.listParticipants(roomName)).length > 0);
  const filepath = `openvidu-meet/recordings/${roomName}/${roomName}--a1b2c3d4e5`;
  const output = new EncodedFileOutput({ fileType: EncodedFileType.DEFAULT_FILETYPE, filepath, disableManifest: true });
  const began = Date.now();
  const info = await egress.startRoomCompositeEgress(roomName, output, { layout: "single-speaker", encodingOptions: sdk.EncodingOptionsPreset.PORTRAIT_H264_720P_30 });
  // It reads all of this from every response and webhook.
  const read = (e) => {
    assert(e.fileResults.length > 0 && e.streamResults.length === 0);
    const [filename, { layout, options }] = [e.fileResults[0].filename.split("/").pop(), e.request.value];
    assert.deepEqual(
      [`${e.roomName}--${e.egressId}--${filename.split("--")[1].split(".")[0]}`.split("--"), filename, e.request.case, layout, options, e.error, e.errorCode],
      [[roomName, info.egressId, "a1b2c3d4e5"], `${roomName}--a1b2c3d4e5.mp4`, "roomComposite", "single-speaker", { case: "preset", value: 4 }, "", 0],
    );
    assert(Math.abs(Number(e.startedAt) / 1e6 - began) < 20000);
    return e;
  };
  read(info);
  read((await webhook("/all", info, "egress_started", Status.EGRESS_STARTING)).egressInfo);
  read((await webhook("/all", info, "egress_updated", Status.EGRESS_ACTIVE)).egressInfo);
  assert(Date.now() - began < 20000, "it gives up after 20 s");
  await talk(2);
  assert.equal(read((await egress.listEgress({ roomName, egressId: info.egressId }))[0]).status, Status.EGRESS_ACTIVE);
  assert.equal(read(await egress.stopEgress(info.egressId)).status, Status.EGRESS_ENDING);
  const ended = read((await webhook("/all", info, "egress_ended", Status.EGRESS_COMPLETE)).egressInfo);
  assert(ended.endedAt > ended.startedAt && ended.fileResults[0].size > 0 && ended.fileResults[0].duration > 1e9);
  assert.deepEqual(await egress.listEgress({ roomName, active: true }), [], "it keeps its lock otherwise");
  await assert.rejects(egress.listEgress({ roomName, egressId: "EG_unknown" }), { status: 404, code: "not_found" });
  return [`${filepath}.mp4`];
}

async function workAdventure() {
  const roomName = "https://play.example.com/@/team/world/map#12#1700000000";
  assert.deepEqual(await rooms.listRooms([roomName]), []);
  await rooms.createRoom({ name: roomName });
  const talk = await join(roomName);
  const [folder, time, output] = ["ana@example.com", new Date().toISOString().slice(0, 19), s3({ forcePathStyle: true })];
  const path = `/livekit/egress/webhook?${new URLSearchParams({ space: roomName, recordingSessionId: randomUUID() })}`;
  const outputs = {
    file: new EncodedFileOutput({ fileType: EncodedFileType.MP4, filepath: `${folder}/recording-${time}`, output, disableManifest: true }),
    images: new sdk.ImageOutput({ captureInterval: 10, width: 320, height: 180, filenamePrefix: `${folder}/thumbnail-${time}`, output }),
  };
  const info = await egress.startRoomCompositeEgress(roomName, outputs, { layout: "grid", webhooks: [new sdk.WebhookConfig({ url: hookOrigin + path, signingKey: credentials[0] })] });
  assert.equal(info.roomName, roomName);
  const started = await webhook(path, info, "egress_started", Status.EGRESS_STARTING);
  await webhook(path, info, "egress_updated", Status.EGRESS_ACTIVE);
  await talk(2);
  await egress.stopEgress(info.egressId);
  const ended = await webhook(path, info, "egress_ended", Status.EGRESS_COMPLETE);
  for (const { id, createdAt, egressInfo } of [started, ended]) assert(id && createdAt > 0 && egressInfo.roomName === roomName && !egressInfo.error);
  assert.notEqual(started.id, ended.id);
  await assert.rejects(egress.stopEgress(info.egressId), /EGRESS_COMPLETE/);
  return [`${folder}/recording-${time}.mp4`, `${folder}/thumbnail-${time}_00000.jpeg`];
}

// Its SDK is Python's, which speaks protobuf. It records a video, and then audio for a transcript.
async function laSuiteMeet() {
  const [roomName, api, keys] = [randomUUID(), new sdk.EgressClient(url, ...credentials), []];
  api.rpc.request = overProtobuf(url);
  const talk = await join(roomName);
  const encodingOptions = new sdk.EncodingOptions({
    width: 640, height: 360, framerate: 30, videoBitrate: 3000, audioBitrate: 128, keyFrameInterval: 4,
    videoCodec: sdk.VideoCodec.H264_MAIN, audioCodec: sdk.AudioCodec.AAC, audioFrequency: 48000,
  });
  for (const [extension, options] of [["mp4", { layout: "speaker-light", encodingOptions }], ["ogg", { audioOnly: true }]]) {
    const filepath = `recordings/${randomUUID()}.${extension}`;
    const file = new EncodedFileOutput({ fileType: EncodedFileType[extension.toUpperCase()], filepath, output: s3({ forcePathStyle: true }) });
    const info = await api.startRoomCompositeEgress(roomName, { file }, options);
    assert(info.egressId);
    await webhook("/all", info, "egress_updated", Status.EGRESS_ACTIVE);
    await rooms.updateRoomMetadata(roomName, JSON.stringify({ recording_status: "started" }));
    await talk(2);
    assert.equal((await api.stopEgress(info.egressId)).status, Status.EGRESS_ENDING);
    await webhook("/all", info, "egress_updated", Status.EGRESS_ENDING);
    await webhook("/all", info, "egress_ended", Status.EGRESS_COMPLETE);
    const { startedAt, endedAt } = (await api.listEgress({ egressId: info.egressId }))[0].fileResults[0];
    assert(startedAt >= info.startedAt && endedAt - startedAt > 1e9, "it aligns speakers with these times");
    keys.push(filepath);
  }
  return keys;
}

// This records with the method that replaces the older ones, and returns the key.
async function withStartEgress() {
  const [roomName, filepath] = ["unified", "unified/talk.ogg"];
  const talk = await join(roomName);
  const request = { roomName, template: { audioOnly: true }, outputs: [{ file: { fileType: "OGG", filepath } }], storage: { s3: bucket } };
  const info = await egress.startEgress(sdk.StartEgressRequest.fromJson(request));
  await webhook("/all", info, "egress_updated", Status.EGRESS_ACTIVE);
  await talk(2);
  await egress.stopEgress(info.egressId);
  const ended = (await webhook("/all", info, "egress_ended", Status.EGRESS_COMPLETE)).egressInfo;
  for (const { request } of [info, ended]) {
    assert.deepEqual([request.case, request.value.source.case, request.value.storage.provider.value.secret], ["egress", "template", "{secret}"]);
  }
  await rooms.deleteRoom(roomName);
  return filepath;
}

// This runs the two blocks of docs/guides/egress.md during a call, and returns the key.
async function followGuide({ start, stop }) {
  const talk = await join("talk");
  const record = async (egressId) => {
    await webhook("/all", { egressId }, "egress_updated", Status.EGRESS_ACTIVE);
    await talk(2);
  };
  const code = `${start.replace("https://call.example.com", url)} await record(egressId); ${stop} return egressId;`;
  const run = new Function("EgressClient", "EncodedFileOutput", "key", "secret", "record", `return (async () => { ${code} })()`);
  const egressId = await run(sdk.EgressClient, EncodedFileOutput, ...credentials, record);

  const { egressInfo } = await webhook("/all", { egressId }, "egress_ended", Status.EGRESS_COMPLETE);
  await rooms.deleteRoom("talk");
  return egressInfo.fileResults[0].filename;
}

serve({
  followGuide,
  withStartEgress,
  listen(settings) {
    ({ url, credentials, hookOrigin, bucket } = settings);
    [rooms, egress] = [new sdk.RoomServiceClient(url, ...credentials), new sdk.EgressClient(url, ...credentials)];
    const receiver = new sdk.WebhookReceiver(...credentials);
    const server = createServer(async (request, response) => {
      webhooks.push({ ...(await receiver.receive(await text(request), request.headers.authorization)), path: request.url });
      arrivals.emit("webhook");
      response.end();
    });
    return new Promise((done) => server.listen(new URL(hookOrigin).port, done));
  },
  look: () => webhooks.map(({ path, event, egressInfo }) => `${path} ${event} ${egressInfo?.toJsonString() ?? ""}`), // for the log of a failed test
  async record() {
    const keys = await Promise.all([liveKitMeet(), openViduMeet(), workAdventure(), laSuiteMeet()]);
    for (const { name } of await rooms.listRooms()) await rooms.deleteRoom(name);
    return keys;
  },
});
