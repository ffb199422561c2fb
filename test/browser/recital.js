/** Returns a microphone that repeats a clip of mono samples. */
export function recital({ samples, rate }) {
  const clock = new AudioContext({ sampleRate: 48000, latencyHint: "playback" });
  const buffer = clock.createBuffer(1, samples.length, rate);
  buffer.getChannelData(0).set(samples);
  const source = new AudioBufferSourceNode(clock, { buffer, loop: true });
  const { stream } = source.connect(new MediaStreamAudioDestinationNode(clock, { channelCount: 1 }));
  source.start();
  return [stream.getTracks()[0], stream];
}
