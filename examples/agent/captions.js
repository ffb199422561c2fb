// An agent that captions a room in English with PocketSphinx: npm run captions -- ROOM_ID [OPTIONS OF POCKETSPHINX]
import { spawn, spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { createInterface } from "node:readline";
import { current, join } from "./join.js";

const [room, ...options] = process.argv.slice(2);
const program = ["pocketsphinx_continuous", "-infile", "/dev/stdin", "-logfn", "/dev/null", ...options];
const sampleRate = 16000;
const maxBacklog = 10 * sampleRate * 2; // bytes
const maxText = 1000; // characters, which stay below the 4096 bytes of a caption
const recognizers = new Map(); // by the speaker's peer and track

function startRecognizer(key, peerId, trackId) {
  // The program opens its input by name, which needs a pipe. Node would give it a socket.
  const child = spawn("sh", ["-c", 'cat | "$@"', "sh", ...program], { stdio: ["pipe", "pipe", "inherit"] });
  child.stdin.on("error", (error) => console.log(`the recognizer has failed: ${error.message}`));

  // It prints a line when the speaker pauses. A recognizer with interim results would send those with the same id.
  createInterface(child.stdout).on("line", (line) => {
    for (let at = 0; at < line.length; at += maxText) {
      current?.sendCaption({ id: randomUUID(), peerId, trackId, text: line.slice(at, at + maxText), final: true });
    }
  });

  const idle = setTimeout(() => recognizers.delete(key) && child.stdin.end(), 30_000);
  return { input: child.stdin, idle };
}

function recognize({ peerId, track, data }) {
  const key = `${peerId} ${track.id}`;
  const { input, idle } = recognizers.getOrInsertComputed(key, () => startRecognizer(key, peerId, track.id));
  idle.refresh();
  if (input.writable && input.writableLength < maxBacklog) input.write(data); // an overloaded machine skips speech
}

if (spawnSync(program[0], program.slice(1), { stdio: "ignore" }).status !== 0) {
  console.error("PocketSphinx does not start. Check its options, and install it: apt-get install pocketsphinx pocketsphinx-en-us");
  process.exit(1);
}
await join(room, { name: "Captions", sampleRate, onAudio: recognize });
