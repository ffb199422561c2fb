// The app of the React README, with props and hooks that a test can reach.
import { FjordRoom, RoomAudio, useCall, useDevices, usePeers, useSubscription, Video } from "@fjord-media/react";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";

globalThis.errors = [];

function Subscription({ target }) {
  useSubscription(target);
  return null;
}

function Hooks({ subscriptions = [] }) {
  Object.assign(globalThis, { call: useCall(), peers: usePeers(), devices: useDevices() });
  return (
    <>
      <Video id="own" track={call.camera} />
      {peers.map((peer) => <Video key={peer.id} className="peer" track={peer.camera} />)}
      <RoomAudio />
      {subscriptions.map(({ key, ...target }) => <Subscription key={key} target={target} />)}
    </>
  );
}

const root = createRoot(document.body.appendChild(document.createElement("div")));
globalThis.render = (props) =>
  root.render(props && <StrictMode><FjordRoom {...props} onError={(error) => errors.push(error.code)}><Hooks {...props} /></FjordRoom></StrictMode>);
