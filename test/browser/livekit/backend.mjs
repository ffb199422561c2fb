// A backend with livekit-server-sdk, in a process of processes.mjs.
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { importPackage, require, serve } from "./child.js";
import { overProtobuf } from "./protobuf.js";

const sdk = await importPackage(process.argv[2]);
const protocol = require("@livekit/protocol");

const reasonOf = (participant) => participant?.disconnectReason && protocol.DisconnectReason[participant.disconnectReason];
const summarize = (event, participant, track) => [event, track ? track.name : reasonOf(participant)].filter(Boolean).join(" ");

const events = [];
let [credentials, client, name] = [];

const backend = {
  listen({ key, secret, port }) {
    credentials = [key, secret];
    const receiver = new sdk.WebhookReceiver(key, secret);
    const server = createServer(async (request, response) => {
      assert.equal(request.headers["content-type"], "application/webhook+json");
      const { event, room, participant, track } = await receiver.receive(await text(request), request.headers.authorization);
      events.push({ room: room.name, text: `${event} ${participant?.sid ?? room.sid}`, identity: participant?.identity ?? "", summary: summarize(event, participant, track) });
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
  evaluate: ({ code, room = name }) => new Function("api", "name", "assert", `return (async () => { ${code} })()`)(client(), room, assert),
  async observe({ room }) {
    const [participants, [found]] = await Promise.all([client().listParticipants(room), client().listRooms([room])]);
    return {
      webhooks: events.filter((event) => event.room === room),
      room: found && { metadata: found.metadata, participants: found.numParticipants, publishers: found.numPublishers },
      participants: participants.map(({ identity, state, isPublisher, attributes, permission, tracks }) => ({
        identity, state: protocol.ParticipantInfo_State[state], isPublisher, attributes, hidden: permission.hidden,
        tracks: tracks.map(({ name, muted, source, mimeType, width }) => ({ name, muted, width, mimeType, source: protocol.TrackSource[source] })),
      })),
    };
  },
  joinToken({ options, grant }) {
    const token = new sdk.AccessToken(...credentials, options);
    token.addGrant({ roomJoin: true, room: name, ...grant });
    return token.toJwt();
  },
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

serve(backend);
