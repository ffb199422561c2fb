// Builds the server's pages from http/assets into the folder that the argument names. Run build.mjs first.
//
// Each page is one file with its scripts and styles inside. During an upgrade, a balancer may send a second
// request to a node of another release, which has no file that fits the page.
import { createHash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { gunzipSync } from "node:zlib";
import { build } from "esbuild";

const assets = resolve("../http/assets");
const pages = {
  "call.html": "call/index.html",
  "dashboard.html": "dashboard/index.html",
  "docs.html": "docs.html",
  "index.html": "index.html",
};
const notices = { "dashboard.html": " Contains uqr: MIT License, Copyright (c) Project Nayuki, (c) 2023 Anthony Fu." };

// These libraries are large and change seldom, so they stay files. A browser refuses any version but the page's.
const libraries = {
  "docs/swagger-ui.css": "swagger/swagger-ui.css.gz",
  "docs/swagger-ui-bundle.js": "swagger/swagger-ui-bundle.js.gz",
  "dashboard/hls.js": "hls/hls.light.min.js.gz",
};

function integrityOf(library) {
  const content = gunzipSync(readFileSync(join(assets, libraries[library])));
  return `sha256-${createHash("sha256").update(content).digest("base64")}`;
}

// The pages import the modules of http/assets/client as if those were beside their own, like rootDirs in page/tsconfig.json.
function locate(folder, path) {
  if (path === "./fjord.js") return resolve("dist/fjord.min.mjs");
  return existsSync(join(folder, path)) ? join(folder, path) : join(assets, "client", path);
}

/** A module runs once in a page, so a script takes those of the list `earlier` from the script before it. */
const moduleLoader = (earlier) => ({
  name: "modules",
  setup(plugin) {
    plugin.onResolve({ filter: /^\.\/\w+\.js$/ }, ({ resolveDir, path }) => {
      const file = locate(resolveDir, path);
      return earlier.includes(file) ? { path: String(earlier.indexOf(file)), namespace: "earlier" } : { path: file };
    });
    plugin.onLoad({ filter: /./, namespace: "earlier" }, ({ path }) => ({ contents: `module.exports = fjordModules[${path}]` }));
  },
});

async function bundle(folder, contents, { loader, earlier = [], ...options }) {
  const { outputFiles, metafile, warnings } = await build({
    ...options,
    stdin: { contents, resolveDir: folder, loader },
    bundle: true,
    minify: true,
    write: false,
    metafile: true,
    ignoreAnnotations: true, // "sideEffects" in the repository's package.json is about the client
    nodePaths: [resolve("node_modules")],
    define: { HLS_INTEGRITY: JSON.stringify(integrityOf("dashboard/hls.js")) },
    plugins: [moduleLoader(earlier)],
    logLevel: "warning",
  });
  if (warnings.length) throw new Error(`${contents} has warnings`);

  const code = outputFiles[0].text.trim();
  if (code.includes("<!--")) throw new Error(`${contents} has "<!--", after which a browser may miss the end of the element`);

  const inputs = Object.keys(metafile.inputs).filter((input) => input !== "<stdin>");
  return { code, modules: inputs.map((input) => resolve(input)).sort() };
}

/** A classic script must also run in a browser that is too old for the page. One with imports passes its modules on. */
async function classicScript(page, entry) {
  const options = { format: "iife", target: "es2015" };
  const { code, modules } = await bundle(page.folder, entry, options);
  if (modules.length === 1) return code;

  page.earlier = modules;
  const imports = modules.map((file, i) => `import * as m${i} from "./${basename(file)}";`).join("");
  const passOn = `window.fjordModules = [${modules.map((_, i) => `m${i}`)}];`;
  return (await bundle(page.folder, entry + imports + passOn, options)).code;
}

/** Returns what replaces a script's element, or a run of style sheets. */
async function inline(page, tags) {
  const files = Array.from(tags.matchAll(/(?:href|src)="(.+?)"/g), ([, file]) => file);
  if (files[0] in libraries) return tags.replace(">", ` integrity="${integrityOf(files[0])}">`);

  if (tags.startsWith("<link")) {
    const { code } = await bundle(page.folder, files.map((file) => `@import "./${file}";`).join(""), { loader: "css" });
    return `<style>${code}</style>\n`;
  }

  const entry = `import "./${files[0]}";`;
  if (!tags.includes('type="module"')) return `<script>${await classicScript(page, entry)}</script>\n`;

  const { code } = await bundle(page.folder, entry, { format: "esm", target: "es2022", earlier: page.earlier });
  return `<script type="module">${code}</script>\n`;
}

for (const [name, source] of Object.entries(pages)) {
  const file = join(assets, source);
  const page = { folder: dirname(file), earlier: [] };
  const parts = readFileSync(file, "utf8").split(/((?:<link rel="stylesheet" .*>\n)+|<script .*src=.*<\/script>\n)/);

  let built = "";
  for (const [i, part] of parts.entries()) built += i % 2 ? await inline(page, part) : part;

  const banner = `<!-- Code generated from Fjord's http/assets/${source}. DO NOT EDIT.${notices[name] ?? ""} -->\n`;
  writeFileSync(join(process.argv[2], name), built.replace("<head>\n", `<head>\n${banner}`));
}
