// Makes VitePress render the pages as GitHub does, so that they need no syntax of their own.
import { relative } from "node:path";
import { isFolder, pageAt, pages, resolve, root, route } from "./contents.mjs";

export const repository = "https://github.com/fjord-media/fjord";

// siteLink leads to a page of the site, or else to the file in the repository.
function siteLink(page, href) {
  if (/^(#|[a-z]+:)/.test(href)) return href;
  const [, link, anchor] = href.match(/^([^#]*)(.*)$/);
  const path = resolve(page, link);
  if (pages.has(pageAt(path))) return route(pageAt(path)) + anchor;
  return `${repository}/${isFolder(path) ? "tree" : "blob"}/main/${path}${anchor}`;
}

// Vite bundles an image only if its path begins with a dot.
const bundled = (html) => html.replace(/(<img src=")(?![./]|[a-z]+:)/g, "$1./");

export function likeGitHub(md) {
  md.core.ruler.push("github", ({ tokens, env }) => {
    const page = relative(root, env.realPath ?? env.path);
    for (const token of tokens.flatMap((block) => [block, ...(block.children ?? [])])) {
      if (token.type === "link_open") token.attrSet("href", siteLink(page, token.attrGet("href")));
      if (token.type === "html_inline" || token.type === "html_block") token.content = bundled(token.content);
      if (token.type === "code_inline") token.attrSet("v-pre", ""); // Vue would evaluate {{ … }}
      if (token.type === "code_block") Object.assign(token, { type: "fence", info: "text" }); // the theme styles only fences
    }
  });
  const { fence } = md.renderer.rules;
  md.renderer.rules.fence = (tokens, i, ...rest) =>
    tokens[i].info === "mermaid" ? `<MermaidDiagram source="${encodeURIComponent(tokens[i].content)}" />` : fence(tokens, i, ...rest);
}

// listWideTables marks the tables whose last column of descriptions would not fit on the page, such as those of the variables.
export function listWideTables(md) {
  md.renderer.rules.table_open = (tokens, start) => {
    const table = tokens.slice(start, tokens.findIndex(({ type }, i) => i > start && type === "table_close"));
    const cells = (type) => table.flatMap((token, i) => (token.type === type ? [{ token, text: table[i + 1].content }] : []));
    const columns = cells("th_open").map(({ text }) => text);
    const body = cells("td_open");
    const described = body.some(({ text }, i) => i % columns.length === columns.length - 1 && text.length > 120);
    if (columns.length < 5 || !described) return '<table tabindex="0">';
    for (const [i, { token }] of body.entries()) token.attrSet("data-column", columns[i % columns.length]);
    return '<table class="entries">';
  };
}
