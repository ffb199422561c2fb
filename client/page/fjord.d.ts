// The server serves the bundle beside the call page's modules, as fjord.js.
export * from "../dist/index.js";
