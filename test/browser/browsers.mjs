// Starts the browser that $FJORD_BROWSER names, chromium or firefox, with fake
// devices and no permission prompts, or with "stock " before the name as a user
// has it. "strict chromium" enforces checks of SDP that are not yet on by default.
// "verifying " browsers refuse a certificate unless $FJORD_BROWSER_ROOT, a PEM file, is its root.
// $FJORD_BROWSER_PROGRAM is its program,
// $FJORD_BROWSER_MODULES the folder with node_modules.
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as firefox from "./firefox.mjs";

export const modules = process.env.FJORD_BROWSER_MODULES;
export const require = createRequire(join(modules, "package.json"));

const plainHost = "plain.test"; // of pages without the rights of HTTPS and localhost

export const launch = () => ({
  chromium: () => chromium(chromiumArguments),
  firefox: () => firefoxWith(firefoxPreferences),
  "strict chromium": () => chromium([...chromiumArguments, `--force-fieldtrials=${strictSdpTrials.join("")}`]),
  "verifying chromium": verifyingChromium,
  "verifying firefox": () => firefoxWith(firefoxPreferences, trustRoot),
  "stock chromium": () => chromium([]),
  "stock firefox": () => firefoxWith({}),
})[process.env.FJORD_BROWSER]();

// The timeout is in ms; a busy machine takes its time.
const chromium = (args, env) => require("playwright-core").chromium.launch({ executablePath: process.env.FJORD_BROWSER_PROGRAM, timeout: 110_000, args, env });
const firefoxWith = (preferences, trust) => firefox.launch(require("ws"), process.env.FJORD_BROWSER_PROGRAM, preferences, trust);

// trustRoot makes a certificate database in a folder, as both browsers read it.
function trustRoot(folder) {
  mkdirSync(folder, { recursive: true });
  execFileSync("certutil", ["-d", `sql:${folder}`, "-N", "--empty-password"]);
  execFileSync("certutil", ["-d", `sql:${folder}`, "-A", "-n", "test", "-t", "C,,", "-i", process.env.FJORD_BROWSER_ROOT]);
}

function verifyingChromium() {
  const home = mkdtempSync(join(tmpdir(), "fjord-chromium-"));
  process.on("exit", () => rmSync(home, { recursive: true, force: true, maxRetries: 5 }));
  trustRoot(join(home, ".pki", "nssdb"));

  const args = chromiumArguments.filter((argument) => argument !== "--ignore-certificate-errors");
  return chromium(args, { ...process.env, HOME: home });
}

// Each of these starts processes or loads pages of Chromium's own, at a cost in CPU time.
const unusedFeatures = [
  "WebUIOmniboxPopup", "WebUIOmniboxAimPopup", "PreloadTopChromeWebUI", "InitialWebUI", "SpareRendererForSitePerProcess",
  "MediaRouter", "GlobalMediaControls", "OptimizationHints", "Translate", "LensOverlay",
];

const chromiumArguments = [
  "--use-fake-device-for-media-stream", "--use-fake-ui-for-media-stream", "--mute-audio",
  "--autoplay-policy=no-user-gesture-required", "--disable-gpu", "--disable-dev-shm-usage",
  `--disable-features=LocalNetworkAccessChecks,WebRtcHideLocalIpsWithMdns,${unusedFeatures}`,
  "--ignore-certificate-errors", // of TURN over TLS
  `--host-resolver-rules=MAP ${plainHost} 127.0.0.1`,
];

// Chromium ignores a trial that it lacks. The second one refuses an offer that is applied without createOffer.
// The ban on all munging is of no use here: Chromium 148 then refuses its own offer after a transceiver has stopped.
const strictSdpTrials = ["WebRTC-SdpBundlePayloadTypeCollisionCheck/Enabled/", "WebRTC-NoSdpMangleReject/Enabled,3/"];

const firefoxPreferences = {
  "media.navigator.streams.fake": true, "media.navigator.permission.disabled": true, "media.autoplay.default": 0,
  "media.navigator.video.default_fps": 10, // pages cannot choose the fake camera's rate
  "media.peerconnection.ice.loopback": true, "media.peerconnection.ice.obfuscate_host_addresses": false,
  "media.peerconnection.video.lock_scaling": true, // a canvas keeps its size, as a shared screen does
  "media.gmp-manager.updateEnabled": false, // no OpenH264, as in the first minutes of a new profile
  // For plainHost; in a lab, Firefox's own lookups would wait for this machine's resolver.
  "network.dns.native-is-localhost": !process.env.FJORD_BROWSER_RESOLVES,
  // These only save CPU: Firefox renders in software here, and starts processes ahead of need.
  "layout.frame_rate": 10, "ui.prefersReducedMotion": 1, "dom.ipc.processPrelaunch.enabled": false,
  "browser.newtab.preload": false, "accessibility.force_disabled": 1,
};
