// docs/guides/peer-tokens.md with a generated client. It prints the peer's token, and goes on when the peer has connected.
import createClient from "openapi-fetch";
import type { components, paths } from "./fjord.js";

const headers = { authorization: `Bearer ${process.env.FJ_SERVER_API_TOKEN}` };
const fjord = createClient<paths>({ baseUrl: process.env.FJORD_URL, headers });

function result<T>({ data, error }: { data?: { data: T }; error?: components["schemas"]["Error"] }): T {
  if (!data) throw new Error(JSON.stringify(error));
  return data.data;
}

const { room } = result(await fjord.POST("/room", { body: { roomId: "first", videoCodec: "h264" } }));
const params = { path: { room_id: room.id } };
const { token } = result(
  await fjord.POST("/room/{room_id}/peer", { params, body: { type: "webrtc", options: {}, identity: "user-1", attributes: { name: "Ana" } } }),
);
console.log("token:", token);

for (;;) {
  const [peer] = result(await fjord.GET("/room/{room_id}", { params })).peers;
  if (peer?.status === "connected") {
    console.log("connected:", peer.identity, peer.attributes?.name);
    break;
  }
  await new Promise((resolve) => setTimeout(resolve, 50));
}

const stream = result(await fjord.POST("/room/{room_id}/component", { params, body: { type: "hls", options: { lowLatency: true } } }));
if (stream.type === "hls") console.log("low latency:", stream.properties.lowLatency satisfies boolean);

await fjord.DELETE("/room/{room_id}", { params });
console.log("deleted:", (await fjord.GET("/room/{room_id}", { params })).error?.errors);

export const mistakes: components["schemas"]["NewComponent"][] = [
  // @ts-expect-error a wrong type
  { type: "hls", options: { lowLatency: "yes" } },
  // @ts-expect-error an option of another component
  { type: "hls", options: { compose: true } },
  // @ts-expect-error a missing option
  { type: "rtsp", options: {} },
  // @ts-expect-error an unknown format
  { type: "recording", options: { format: "avi" } },
];
