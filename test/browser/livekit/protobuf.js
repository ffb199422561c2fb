import { require } from "./child.js";

const protocol = require("@livekit/protocol");

// The messages of each method, where they are not named after it.
const MESSAGES = {
  CreateRoom: { response: "Room" },
  UpdateRoomMetadata: { response: "Room" },
  GetParticipant: { request: "RoomParticipantIdentity", response: "ParticipantInfo" },
  RemoveParticipant: { request: "RoomParticipantIdentity" },
  UpdateParticipant: { response: "ParticipantInfo" },
  MutePublishedTrack: { request: "MuteRoomTrackRequest", response: "MuteRoomTrackResponse" },
  StartRoomCompositeEgress: { request: "RoomCompositeEgressRequest", response: "EgressInfo" },
  StopEgress: { response: "EgressInfo" },
};

// The SDK only speaks JSON, so this transport encodes its requests with LiveKit's schema.
export const overProtobuf = (url) => async (service, method, data, headers) => {
  const { request = `${method}Request`, response = `${method}Response` } = MESSAGES[method] ?? {};
  const reply = await fetch(`${url}/twirp/livekit.${service}/${method}`, {
    method: "POST",
    headers: { ...headers, "Content-Type": "application/protobuf" },
    body: protocol[request].fromJson(data).toBinary(),
  });
  if (!reply.ok) throw Object.assign(new Error(method), await reply.json(), { status: reply.status });
  return protocol[response].fromBinary(new Uint8Array(await reply.arrayBuffer())).toJson();
};
