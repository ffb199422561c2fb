import { FjordError } from "./errors.js";

/**
 * Turns a captured track into the one that is sent, such as by blurring its background. It is
 * called again for each new capture. Release your resources when `signal` aborts; both tracks are
 * stopped for you then.
 */
export type TrackProcessor = (track: MediaStreamTrack, signal: AbortSignal) => MediaStreamTrack | Promise<MediaStreamTrack>;

/** Resolves to the processor's track, or to null as soon as `signal` aborts. */
export function runProcessor(processor: TrackProcessor, captured: MediaStreamTrack, signal: AbortSignal): Promise<MediaStreamTrack | null> {
  // The processor gets a clone: muting does not affect it, and stopping it does not close the device.
  const input = Object.assign(captured.clone(), { enabled: true });
  const onAbort = (listener: () => void) => (signal.aborted ? listener() : signal.addEventListener("abort", listener));
  const run = async () => {
    const output = await processor(input, signal);
    if (output?.kind !== input.kind) throw new TypeError(`it must return a MediaStreamTrack of kind "${input.kind}"`);
    if (output.readyState !== "live") throw new TypeError("it must return a new track each time, because the last one is stopped");
    onAbort(() => output.stop());
    return output;
  };
  return new Promise((resolve, reject) => {
    onAbort(() => {
      input.stop();
      resolve(null);
    });
    run().then(resolve, (error) =>
      reject(new FjordError("processor-failed", `The track processor failed: ${error?.message ?? error}.`, error)),
    );
  });
}
