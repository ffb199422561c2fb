// An agent that repeats each speaker of a room on a track of its own: npm start -- ROOM_ID
import { randomUUID } from "node:crypto";
import { current, join } from "./join.js";

const sampleRate = 24000;
const maxTracks = 8;
const echoes = new Map(); // by the speaker's peer and track

function echo({ peerId, track, data }) {
  const key = `${peerId} ${track.id}`;
  if (!echoes.has(key)) {
    if (echoes.size === maxTracks) return;
    const id = randomUUID();
    const idle = setTimeout(() => echoes.delete(key) && current?.deleteTrack(id), 30_000).unref();
    echoes.set(key, { id, peerId, idle });
    current.addTrack(id, sampleRate, { echoOf: peerId });
  }
  const { id, idle } = echoes.get(key);
  idle.refresh();
  current.sendData(id, data); // 20 ms of 16-bit mono samples
}

function addTracksAgain() {
  for (const { id, peerId } of echoes.values()) current.addTrack(id, sampleRate, { echoOf: peerId });
}

await join(process.argv[2], { name: "Echo", sampleRate, onAudio: echo, onConnect: addTracksAgain });
