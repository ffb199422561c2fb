// The side of a process that processes.mjs has started.
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

/** Loads the packages of test/livekit. */
export const require = createRequire(join(process.env.FJORD_BROWSER_MODULES, "../livekit/package.json"));

/** Imports the ES module of such a package. */
export const importPackage = (name) => import(pathToFileURL(require.resolve(name).replace(/cjs$/, "js")));

/** Lets the Go test call the methods of an object. */
export function serve(functions) {
  process.on("disconnect", () => process.kill(process.pid, "SIGKILL")); // native threads can block an exit
  process.on("message", async ({ id, name, args }) => {
    try {
      process.send({ id, result: (await functions[name](args)) ?? null });
    } catch (error) {
      process.send({ id, error: `${error?.stack ?? error} ${error?.msg ?? ""}` });
    }
  });
}
