// The app of the React README, with props and hooks that a test can reach.
import { FjordRoom, RoomAudio, useCall, useDevices, usePeers, Video } from "@fjord-media/react";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";

globalThis.errors = [];

function Hooks() {
  Object.assign(globalThis, { call: useCall(), peers: usePeers(), devices: useDevices() });
  return (
    <>
      <Video id="own" track={call.camera} />
      {peers.map((peer) => <Video key={peer.id} className="peer" track={peer.camera} />)}
      <RoomAudio />
    </>
  );
}

const root = createRoot(document.body.appendChild(document.createElement("div")));
globalThis.render = (props) =>
  root.render(props && <StrictMode><FjordRoom {...props} onError={(error) => errors.push(error.code)}><Hooks /></FjordRoom></StrictMode>);
