// Builds both packages and the bundles. It needs no shell, because npm also runs it on the machine
// of a user who installs the repository's git URL.
import { execFileSync } from "node:child_process";
import { rmSync } from "node:fs";
import { buildSync } from "esbuild";

for (const project of [".", "react"]) {
  rmSync(`${project}/dist`, { recursive: true, force: true });
  execFileSync(process.execPath, ["node_modules/typescript/bin/tsc", "-p", project], { stdio: "inherit" });
}
const bundle = {
  entryPoints: ["dist/index.js"],
  bundle: true,
  minify: true,
  target: "es2022",
  logLevel: "warning",
  banner: { js: "// Code generated from Fjord's client/src. DO NOT EDIT. Apache-2.0" },
};
buildSync({ ...bundle, format: "esm", outfile: "dist/fjord.min.mjs" });
buildSync({ ...bundle, format: "iife", globalName: "Fjord", outfile: "dist/fjord.min.js" });
