// The call page's modules import the client as ./fjord.js, which ../pages.mjs resolves.
export * from "../dist/index.js";
