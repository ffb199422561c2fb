// Prints every field and enum value of @livekit/protocol on a line, in the form of livekitschema_test.go,
// and then the claims of the server SDK's tokens.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";

const protocol = createRequire(`${process.cwd()}/`)("@livekit/protocol");
const seen = new Set();

function typeName({ kind, T, K, V }) {
  if (kind === "map") return `map<${K},${typeName(V)}>`;
  if (kind === "scalar") return T;
  print(T);
  return T.typeName;
}

function print(type) {
  if (seen.has(type)) return;
  seen.add(type);
  for (const { name, no } of type.values ?? []) console.log(`${type.typeName}.${name} = ${no}`);
  for (const f of type.fields?.list() ?? []) {
    console.log(`${type.typeName}.${f.name} = ${f.no} type:${typeName(f)} json:${f.jsonName} repeated:${f.repeated} optional:${Boolean(f.opt)} oneof:${f.oneof?.name ?? ""}`);
  }
}

Object.values(protocol).filter((value) => value?.typeName).forEach(print);

const grants = readFileSync("node_modules/livekit-server-sdk/src/grants.ts", "utf8");
for (const name of ["ClaimGrants", "VideoGrant", "SIPGrant"]) {
  const [body] = grants.match(new RegExp(`^export interface ${name} [^]*?^}`, "m"));
  for (const [, claim] of body.matchAll(/^ {2}(\w+)\??:/gm)) console.log(`livekit.${name}.${claim} = claim`);
}
