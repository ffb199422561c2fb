// An agent worker that runs the framework's WarmTransferTask. Tones replace speech: the agent briefs the
// colleague with one, and its language model connects the two when the caller presses a key.
import { fileURLToPath } from "node:url";
import { ServerOptions, cli, defineAgent, voice, workflows } from "@livekit/agents";
import { AudioFrame, RoomEvent } from "@livekit/rtc-node";

const report = (...words) => console.log("REPORT", ...words);

// The test measures from the moment at which the SDK sends the request.
const send = globalThis.fetch;
globalThis.fetch = (url, ...rest) => {
  if (String(url).endsWith("/MoveParticipant")) report("moves at", Date.now());
  return send(url, ...rest);
};

function tone(pitch, stopped) {
  const [rate, length] = [24_000, 480];
  let position = 0;
  return new ReadableStream({
    async pull(stream) {
      if (stopped.aborted) return stream.close();
      const samples = Int16Array.from({ length }, () => 8000 * Math.sin((2 * Math.PI * pitch * position++) / rate));
      stream.enqueue(new AudioFrame(samples, rate, 1, length));
      await new Promise((resolve) => setTimeout(resolve, 15));
    },
  });
}

export default defineAgent({
  async entry(ctx) {
    const { trunk, pitch } = JSON.parse(ctx.job.metadata);

    function brief(session) {
      const agreed = new AbortController();
      ctx.room.once(RoomEvent.DtmfReceived, () => {
        agreed.abort();
        session.generateReply({ userInput: "connect me" });
      });
      return session.say("The caller has a question.", { audio: tone(pitch, agreed.signal) });
    }

    class Receptionist extends voice.Agent {
      async onEnter() {
        // On Node 20, the framework's decoder crashes the job when the hold music stops.
        const task = new workflows.WarmTransferTask({ sipCallTo: "+15550122", sipTrunkId: trunk, greetingSpeech: brief, holdAudio: null });
        await task.run().then(
          ({ humanAgentIdentity }) => report("transferred to", humanAgentIdentity),
          (error) => report("failed", error.message),
        );
      }
    }

    await ctx.connect();
    await ctx.waitForParticipant();
    const llm = new voice.testing.FakeLLM([{ input: "connect me", toolCalls: [{ name: "connect_to_caller", args: {} }] }]);
    const session = new voice.AgentSession({ llm, vad: null, turnHandling: { turnDetection: "manual" } });
    await session.start({ agent: new Receptionist({ instructions: "" }), room: ctx.room, record: false });
  },
});

cli.runApp(
  new ServerOptions({
    agent: fileURLToPath(import.meta.url),
    agentName: "receptionist",
    loadFunc: async () => 0, // the machine may be busy
    initializeProcessTimeout: 60_000,
    numIdleProcesses: 1,
    host: "127.0.0.1",
  }),
);
