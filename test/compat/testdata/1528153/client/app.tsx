// A program of release 1528153. Do not adapt it to later packages.
import { create, type SimulcastConfig, type Track } from "@fjord-media/react";
import { useState } from "react";

type Props = { url: string; token: string };
type Label = { type: string };

const { FishjamContextProvider, useConnect, useDisconnect, useSetupMedia, useStatus, useTrackRef, useTracks } = create<{ name: string }, Label>();
const broadcast = { broadcastOnConnect: true, broadcastOnDeviceStart: true };
const defaultSimulcastConfig: SimulcastConfig = { enabled: true, activeEncodings: ["l", "m", "h"], disabledEncodings: [] };

function Player({ trackId, track }: Track<Label>) {
  const ref = useTrackRef(trackId);
  return track?.kind === "video" ? <video ref={ref} width={320} /> : <audio ref={ref} />;
}

function Devices() {
  useSetupMedia({
    camera: { ...broadcast, trackConstraints: { width: 640, height: 360, frameRate: 10 }, defaultSimulcastConfig },
    microphone: { ...broadcast, trackConstraints: true, defaultTrackMetadata: { type: "microphone" } },
    startOnMount: true,
  });
  return null;
}

function Room({ url, token }: Props) {
  const [publishing, setPublishing] = useState(false);
  const connect = useConnect();
  return (
    <main>
      <button onClick={() => connect({ url, token, peerMetadata: { name: "Ben" } })}>Join</button>
      <button onClick={() => setPublishing(true)}>Publish</button>
      <button onClick={useDisconnect()}>Leave</button>
      <p>{useStatus()}</p>
      {publishing && <Devices />}
      {Object.values(useTracks()).map((track) => <Player key={track.trackId} {...track} />)}
    </main>
  );
}

export const App = (props: Props) => <FishjamContextProvider><Room {...props} /></FishjamContextProvider>;
