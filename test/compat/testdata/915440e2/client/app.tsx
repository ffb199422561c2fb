// A program of release 915440e2. Do not adapt it to later packages.
import { FjordRoom, RoomAudio, useCall, useDevices, usePeers, Video } from "@fjord-media/react";
import { useEffect, useState } from "react";

type User = { name: string };

function Meeting() {
  const { camera, state } = useCall<User>();
  useEffect(() => {
    camera.constraints = { video: { width: 640, height: 360, frameRate: 10 } };
  }, [camera]);
  return (
    <main>
      <p>{state.status}, {useDevices().cameras.length} cameras</p>
      {usePeers<User>().map((peer) => <Video key={peer.id} track={peer.camera} title={peer.metadata?.name} width={320} />)}
      <RoomAudio />
    </main>
  );
}

export function App({ url, token }: { url: string; token: string }) {
  const [joined, setJoined] = useState(false);
  const [publishing, setPublishing] = useState(false);
  return (
    <FjordRoom<User> url={url} token={joined ? token : undefined} metadata={{ name: "Ben" }} camera={publishing} microphone={publishing}>
      <button onClick={() => setJoined(true)}>Join</button>
      <button onClick={() => setPublishing(true)}>Publish</button>
      <button onClick={() => setJoined(false)}>Leave</button>
      <Meeting />
    </FjordRoom>
  );
}
