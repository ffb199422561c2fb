"use client";
import { type Attachable, type Call, Capture } from "@fjord-media/client";
import {
  createElement,
  Fragment,
  forwardRef,
  type ReactElement,
  useEffect,
  useImperativeHandle,
  useRef,
  type VideoHTMLAttributes,
} from "react";
import { useAttachment, useCallContext, useCallState } from "./context.js";

export interface VideoProps extends VideoHTMLAttributes<HTMLVideoElement> {
  /** A peer's track, a device such as `call.camera`, or a track's id. Without one, the element is blank. */
  track?: Attachable | { trackId: string } | null;
}

/** A video element that plays a track, in the layer that fits its size. */
export const Video = forwardRef<HTMLVideoElement, VideoProps>(function Video({ track, ...attributes }, forwarded) {
  const source = typeof track === "string" || track instanceof Capture ? track : track?.trackId;
  const attach = useAttachment(useCallContext(), source);
  const ref = useRef<HTMLVideoElement>(null);
  useImperativeHandle(forwarded, () => ref.current as HTMLVideoElement, []);
  useEffect(() => attach(ref.current), [attach]);
  // Without a size, the element's size would follow the layer, and the layer the size.
  return createElement("video", { width: attributes.height ? undefined : 480, tabIndex: -1, ...attributes, ref });
});

function TrackAudio({ trackId }: { trackId: string }): ReactElement {
  const ref = useAttachment(useCallContext(), trackId);
  return createElement("audio", { ref });
}

// With a pool, the call has its own elements.
const readAudio = (call: Call) =>
  Object.values(call.playsAudio ? {} : call.getRemoteTracks()).flatMap(({ kind, trackId }) => (kind === "audio" ? [trackId] : []));

/** Plays the audio of all other peers and components. */
export function RoomAudio(): ReactElement {
  const players = useCallState(readAudio).map((trackId) => createElement(TrackAudio, { key: trackId, trackId }));
  return createElement(Fragment, null, players);
}
