// Shows this server's own description, light or dark as the reader has it.
const dark = matchMedia("(prefers-color-scheme: dark)");
const follow = () => document.documentElement.classList.toggle("dark-mode", dark.matches);
dark.onchange = follow;
follow();

// Only the open page has the API token. Releases up to 0.8.0 stored it under this key.
try {
  localStorage.removeItem("authorized");
} catch {
  // Storage is blocked, so it has no token.
}

// The description does not say where the server is. It is where this page is, which a
// proxy may have below a path.
const url = "openapi.json";
const servers = [{ url: new URL(".", location).href.replace(/\/$/, "") }];
fetch(url).then((answer) => answer.json()).then((description) => {
  SwaggerUIBundle({ url, spec: { ...description, servers }, dom_id: "#ui" });
});
