import assert from "node:assert/strict";
import { test } from "node:test";
import { Playback } from "../dist/attach.js";
import { FishjamClient } from "../dist/index.js";
import { simulate } from "./world.mjs";

class Observer {
  observe() {}
}

/** The heights at which a camera and a screen share are requested for elements of 250 CSS pixels. */
async function requested(t, pixelDensity, devicePixelRatio) {
  const { clock } = simulate(t);
  Object.assign(globalThis, { devicePixelRatio, ResizeObserver: Observer, IntersectionObserver: Observer });
  const track = (source) => ({ trackId: source, source, kind: "video", endpoint: { id: "ana" } });
  let shown;
  const endpoint = {
    on() {},
    getRemoteTracks: () => ({ camera: track("camera"), screen: track("screen") }),
    getLocalEndpoint: () => ({ tracks: new Map() }),
    pool: { show: (videos) => (shown = videos) },
  };
  const playback = new Playback(endpoint, { adaptive: true, pixelDensity });
  for (const id of ["camera", "screen"])
    playback.attach(id, Object.assign(new EventTarget(), { clientHeight: 250, ownerDocument: new EventTarget() }));
  await clock.advance(1000);
  return Object.fromEntries(shown.map(({ trackId, height }) => [trackId, height]));
}

for (const [density, ratio, camera] of [
  ["screen", 2, 500],
  ["auto", 1, 250],
  ["auto", 2, 250],
  ["auto", 3, 500],
  [1.5, 3, 375],
]) {
  test(`pixelDensity ${density} at a ratio of ${ratio} scales only cameras`, async (t) => {
    assert.deepEqual(await requested(t, density, ratio), { camera, screen: 250 * ratio });
  });
}

test("an invalid pixelDensity is refused", () => {
  for (const pixelDensity of [0, -1, NaN, Infinity, "2", "full"])
    assert.throws(() => new FishjamClient({ pixelDensity }), /pixelDensity must be/);
});
