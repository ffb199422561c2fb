// Hands the result of every hook to the test, as globalThis.hooks.
import { create } from "@fjord-media/react";
import { createRoot } from "react-dom/client";

const fjord = create();
globalThis.messages = [];

function Hooks() {
  const device = { trackConstraints: true, defaultTrackMetadata: { by: "default" }, onDeviceStop: "remove" };
  fjord.useMessages(({ message }) => messages.push(message));
  globalThis.hooks = {
    ...fjord.useSetupMedia({ camera: { trackConstraints: { width: 160, frameRate: 2 } }, microphone: device, screenShare: { broadcastOnDeviceStart: true }, storage: true }),
    connect: fjord.useConnect(), disconnect: fjord.useDisconnect(), status: fjord.useStatus(), reconnection: fjord.useReconnection(),
    camera: fjord.useCamera(), microphone: fjord.useMicrophone(), screen: fjord.useScreenShare(), permissions: fjord.usePermissions(), speakers: fjord.useSpeakers(),
    connection: fjord.useConnectionState(), names: fjord.useSelector((s) => Object.values(s.remote).map((peer) => peer.metadata?.name)),
  };
}

createRoot(document.body.appendChild(document.createElement("div"))).render(<fjord.FishjamContextProvider><Hooks /></fjord.FishjamContextProvider>);
