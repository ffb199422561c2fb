// Builds the server's pages from http/assets into the folder that the argument names. Run build.mjs first.
//
// Each page is one file with its scripts and styles inside. During an upgrade, a balancer may send a second
// request to a node of another release, which has no file that fits the page.
import { createHash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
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
function resolveShared({ path, resolveDir }) {
  if (path === "./fjord.js") return { path: resolve("dist/fjord.min.mjs") };
  if (!existsSync(join(resolveDir, path))) return { path: join(assets, "client", path) };
}

async function bundle(folder, contents, options) {
  const { outputFiles, warnings } = await build({
    stdin: { contents, resolveDir: folder, loader: options.loader },
    bundle: true,
    minify: true,
    write: false,
    ignoreAnnotations: true, // "sideEffects" in the repository's package.json is about the client
    format: options.format,
    target: options.target,
    nodePaths: [resolve("node_modules")],
    define: { HLS_INTEGRITY: JSON.stringify(integrityOf("dashboard/hls.js")) },
    plugins: [{ name: "shared", setup: (plugin) => plugin.onResolve({ filter: /^\.\/\w+\.js$/ }, resolveShared) }],
    logLevel: "warning",
  });
  if (warnings.length) throw new Error(`${contents} has warnings`);

  const code = outputFiles[0].text.trim();
  if (code.includes("<!--")) throw new Error(`${contents} has "<!--", after which a browser may miss the end of the element`);
  return code;
}

/** Returns what replaces a script's element, or a run of style sheets. */
async function inline(folder, tags) {
  const files = Array.from(tags.matchAll(/(?:href|src)="(.+?)"/g), ([, file]) => file);
  if (files[0] in libraries) return tags.replace(">", ` integrity="${integrityOf(files[0])}">`);

  if (tags.startsWith("<link")) {
    const imports = files.map((file) => `@import "./${file}";`).join("");
    return `<style>${await bundle(folder, imports, { loader: "css" })}</style>\n`;
  }

  // A classic script must also run in a browser that is too old for the modules.
  const isModule = tags.includes('type="module"');
  const options = isModule ? { format: "esm", target: "es2022" } : { format: "iife", target: "es2015" };
  return `<script${isModule ? ' type="module"' : ""}>${await bundle(folder, `import "./${files[0]}";`, options)}</script>\n`;
}

for (const [name, source] of Object.entries(pages)) {
  const file = join(assets, source);
  const parts = readFileSync(file, "utf8").split(/((?:<link rel="stylesheet" .*>\n)+|<script .*src=.*<\/script>\n)/);
  const built = await Promise.all(parts.map((part, i) => (i % 2 ? inline(dirname(file), part) : part)));

  const banner = `<!-- Code generated from Fjord's http/assets/${source}. DO NOT EDIT.${notices[name] ?? ""} -->\n`;
  writeFileSync(join(process.argv[2], name), built.join("").replace("<head>\n", `<head>\n${banner}`));
}
