// An agent worker. Each of its jobs repeats what the participants of a room say, and responds to the RPC "hello".
import { fileURLToPath } from "node:url";
import { ServerOptions, cli, defineAgent } from "@livekit/agents";
import { AudioSource, AudioStream, LocalAudioTrack, RoomEvent, TrackKind, TrackPublishOptions, TrackSource } from "@livekit/rtc-node";

const RATE = 48_000;
const MAX_JOBS = 10;

async function echo(room, heard) {
  const source = new AudioSource(RATE, 1);
  const track = LocalAudioTrack.createAudioTrack(`echo of ${heard.sid}`, source);
  const publication = await room.localParticipant.publishTrack(track, new TrackPublishOptions({ source: TrackSource.SOURCE_MICROPHONE }));
  for await (const frame of new AudioStream(heard, RATE, 1)) await source.captureFrame(frame);
  if (room.isConnected) await room.localParticipant.unpublishTrack(publication.sid);
}

export default defineAgent({
  async entry(ctx) {
    ctx.room.on(RoomEvent.TrackSubscribed, (track, publication) => {
      const isEcho = publication.name.startsWith("echo of "); // two agents would repeat each other
      if (track.kind === TrackKind.KIND_AUDIO && !isEcho) echo(ctx.room, track).catch(console.error);
    });
    await ctx.connect();
    ctx.room.localParticipant.registerRpcMethod("hello", async ({ callerIdentity }) => `${ctx.job.metadata || "Hello"}, ${callerIdentity}`);
  },
});

cli.runApp(
  new ServerOptions({
    agent: fileURLToPath(import.meta.url),
    // By default, a worker takes no job while its machine is busy, and gives a job's process 10 s to start.
    loadFunc: async (worker) => worker.activeJobs.length / MAX_JOBS,
    loadThreshold: 1,
    initializeProcessTimeout: 60_000,
    numIdleProcesses: 1,
    host: "127.0.0.1", // of its health check
  }),
);
