// Builds both packages and the bundles. It needs no shell, because npm also runs it on the machine
// of a user who installs the repository's git URL.
import { execFileSync } from "node:child_process";
import { rmSync } from "node:fs";
import { buildSync } from "esbuild";

for (const project of [".", "react"]) {
  rmSync(`${project}/dist`, { recursive: true, force: true });
  execFileSync(process.execPath, ["node_modules/typescript/bin/tsc", "-p", project], { stdio: "inherit" });
}
// The bundles shorten these property names. Each must belong only to classes that are not exported.
const internalNames = `checksOfStream stepBegunAt finishedStepsMs busyMs restartDeadline mutedForAutoplay attemptsAtReturn
  failuresAtOpen refusalPauses networkReturned whyNotResumable restartWanted unmutedFor wasConnected
  skipAddressInUse silentPolls heardPolls scheduleMeasure beforeHandover visibilityChanged blockedChanged
  everConnected answerTimeout awaitResume checkEarly dropSocket missedPolls`.split(/\s+/);
const bundle = {
  entryPoints: ["dist/index.js"],
  bundle: true,
  minify: true,
  mangleProps: new RegExp(`^(${internalNames.join("|")})$`),
  target: "es2022",
  logLevel: "warning",
  banner: { js: "// Code generated from Fjord's client/src. DO NOT EDIT. Apache-2.0" },
};
buildSync({ ...bundle, format: "esm", outfile: "dist/fjord.min.mjs" });
buildSync({ ...bundle, format: "iife", globalName: "Fjord", outfile: "dist/fjord.min.js" });
