// publicURL adds the scheme to an address of the server. This page may have come another way, such as through
// an SSH tunnel, so other addresses follow the rule of diagnostics.PublicURL. api is the API's entry in /cluster/ports.
export function publicURL(address, api) {
  const [host] = address.split("/");
  if (host === location.host) return `${location.protocol}//${address}`;
  const port = /:(\d+)$/.exec(host)?.[1];
  const secure = api.tls || (port ? port === "443" : api.port !== 80);
  return `${secure ? "https" : "http"}://${address}`;
}
