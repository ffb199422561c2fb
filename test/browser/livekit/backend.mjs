// A backend with livekit-server-sdk, in a process of processes.mjs.
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { pathToFileURL } from "node:url";

const require = createRequire(join(process.env.FJORD_BROWSER_MODULES, "../livekit/package.json"));
const sdk = await import(pathToFileURL(require.resolve(process.argv[2]).replace(/cjs$/, "js")));
const protocol = require("@livekit/protocol");

// The messages of each method, where they are not named after it.
const MESSAGES = {
  CreateRoom: { response: "Room" },
  UpdateRoomMetadata: { response: "Room" },
  GetParticipant: { request: "RoomParticipantIdentity", response: "ParticipantInfo" },
  RemoveParticipant: { request: "RoomParticipantIdentity" },
  UpdateParticipant: { response: "ParticipantInfo" },
  MutePublishedTrack: { request: "MuteRoomTrackRequest", response: "MuteRoomTrackResponse" },
};

// The SDK only speaks JSON, so this transport encodes its requests with LiveKit's schema.
const overProtobuf = (url) => async (service, method, data, headers) => {
  const { request = `${method}Request`, response = `${method}Response` } = MESSAGES[method] ?? {};
  const reply = await fetch(`${url}/twirp/livekit.${service}/${method}`, {
    method: "POST",
    headers: { ...headers, "Content-Type": "application/protobuf" },
    body: protocol[request].fromJson(data).toBinary(),
  });
  if (!reply.ok) throw Object.assign(new Error(method), await reply.json(), { status: reply.status });
  return protocol[response].fromBinary(new Uint8Array(await reply.arrayBuffer())).toJson();
};

const events = [];
let [credentials, client, name] = [];

const backend = {
  listen({ key, secret, port }) {
    credentials = [key, secret];
    const receiver = new sdk.WebhookReceiver(key, secret);
    const server = createServer(async (request, response) => {
      assert.equal(request.headers["content-type"], "application/webhook+json");
      const { event, room, participant } = await receiver.receive(await text(request), request.headers.authorization);
      events.push({ room: room.name, text: `${event} ${participant?.sid ?? room.sid}` });
      response.end();
    });
    return new Promise((done) => server.listen(port, done));
  },
  look: () => events, // for the log of a failed test
  events: () => events.filter(({ room }) => room === name).map(({ text }) => text),
  use({ url, room, protobuf }) {
    name = room;
    client = (token) => {
      const api = token ? new sdk.RoomServiceClient(url, undefined, undefined, { token }) : new sdk.RoomServiceClient(url, ...credentials);
      if (protobuf) api.rpc.request = overProtobuf(url);
      return api;
    };
  },
  evaluate: ({ code }) => new Function("api", "name", "assert", `return (async () => { ${code} })()`)(client(), name, assert),
  async refusesOtherRoom({ identity }) {
    const token = new sdk.AccessToken(...credentials);
    token.addGrant({ roomAdmin: true, room: "another" });
    const api = client(await token.toJwt());
    assert.deepEqual(await api.listParticipants("another"), []);
    const calls = {
      createRoom: [{ name }], deleteRoom: [name], listRooms: [], updateRoomMetadata: [name, "x"], listParticipants: [name],
      getParticipant: [name, identity], removeParticipant: [name, identity], updateParticipant: [name, identity, { name: "x" }],
      mutePublishedTrack: [name, identity, "TR_x", true], updateSubscriptions: [name, identity, ["TR_x"], false], sendData: [name, Buffer.from("x"), 0, {}],
    };
    for (const [method, args] of Object.entries(calls)) await assert.rejects(api[method](...args), { status: 401, code: "unauthenticated" }, method);
  },
};

process.on("disconnect", () => process.exit(0));
process.on("message", async ({ id, name, args }) => {
  try {
    process.send({ id, result: (await backend[name](args)) ?? null });
  } catch (error) {
    process.send({ id, error: `${error.stack} ${error.msg ?? ""}` });
  }
});
