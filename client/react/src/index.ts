export * from "@fjord-media/client";
export { type CreateFishjamClient, create, type UseConnect } from "./hooks.js";
export { RoomAudio, Video, type VideoProps } from "./media.js";
export { FjordRoom, type FjordRoomProps, type RemotePeer, useCall, useDevices, usePeers } from "./room.js";
export { useSubscription } from "./subscription.js";
export type * from "./types.js";

export const AUDIO_TRACK_CONSTRAINTS: MediaTrackConstraints = { autoGainControl: true, echoCancellation: true, noiseSuppression: true };
export const VIDEO_TRACK_CONSTRAINTS: MediaTrackConstraints = { width: { ideal: 1280 }, height: { ideal: 720 }, frameRate: { ideal: 24 } };
export const SCREEN_SHARING_MEDIA_CONSTRAINTS: DisplayMediaStreamOptions = {
  video: { width: { max: 1920 }, height: { max: 1080 }, frameRate: { ideal: 20 } },
};
