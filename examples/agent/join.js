// Adds an agent to a room, and keeps it connected while nodes stop or fail.
import { subscribe } from "node:diagnostics_channel";
import { setTimeout as sleep } from "node:timers/promises";
import { FishjamClient } from "@fishjam-cloud/js-server-sdk";
import { MovingAgent, rotateAddresses } from "./moving-agent.js";

const config = {
  fishjamId: process.env.FJORD_URL ?? "http://localhost:5002",
  managementToken: process.env.FJORD_TOKEN ?? "development",
};
const retryCodes = [1001, 1006, 1012, 1013]; // the node has stopped, failed or is draining, or this process has paused
const fjord = new FishjamClient(config);
export let current; // the agent with the newest websocket, if it has one
let room, peer, token, handlers;
let suggestedUrl;
let connecting = false;

// Fjord pings every 30 s. Without pings the connection is dead, although no close may ever arrive.
const silence = setTimeout(() => current && connect(), 40_000).unref();
subscribe("undici:websocket:ping", () => silence.refresh());

// Resolves to whether another attempt is needed.
function open(url) {
  return new Promise((resolve) => {
    const onClose = (code, reason) => {
      console.log(`closed: ${code} ${reason}`);
      resolve(retryCodes.includes(code));
      if (agent !== current) return;
      current = undefined;
      if (retryCodes.includes(code)) setImmediate(connect);
    };
    const agent = new MovingAgent({ ...config, fishjamId: url }, token, { onClose, onError: () => resolve(true) });
    agent.on("authenticated", () => {
      current = agent; // Fjord closes the previous websocket
      silence.refresh();
      handlers.onConnect?.();
      console.log(`agent ${peer.id} is in room ${room}`);
      resolve(false);
    });
    agent.on("trackData", (message) => agent === current && handlers.onAudio(message));
    agent.on("moveWarning", ({ address }) => {
      suggestedUrl = address && `${new URL(url).protocol}//${address}`;
      setImmediate(connect);
    });
    // An agent that queues speech would send the bytes after this offset again.
    agent.on("trackClosed", ({ trackId, offset }) => console.log(`track ${trackId} was played up to byte ${offset}`));
  });
}

async function connect() {
  if (connecting) return;
  connecting = true;
  for (let attempt = 0; attempt < 60; attempt++) {
    if (!(await open(suggestedUrl && attempt % 2 === 0 ? suggestedUrl : config.fishjamId))) break;
    await sleep(Math.min(100 * attempt, 1000));
  }
  connecting = false;
}

// onAudio gets each trackData. onConnect is called for each new websocket.
export async function join(roomId, { name, sampleRate, onAudio, onConnect }) {
  room = roomId;
  handlers = { onAudio, onConnect };
  rotateAddresses(new URL(config.fishjamId).hostname);

  // createAgent would connect without asking for move warnings.
  const options = { output: { audioSampleRate: sampleRate }, attributes: { name } };
  ({ peer, token } = (await fjord.roomApi.addPeer(room, { type: "agent", options })).data.data);
  setInterval(async () => {
    token = (await fjord.refreshPeerToken(room, peer.id).catch((error) => console.log(error.message))) ?? token;
  }, 3_600_000).unref();
  await connect();
}
