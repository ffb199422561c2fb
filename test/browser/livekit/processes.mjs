// The requests of ../bridge.mjs, with a Node process in place of each page. The page's number is its pid.
import { fork, spawn } from "node:child_process";
import { createInterface } from "node:readline";

const answer = (line) => process.stdout.write(`${JSON.stringify(line)}\n`);
const pages = new Map();

const operations = {
  open({ id, program, sdk }) {
    const options = { stdio: ["pipe", "pipe", "pipe", "ipc"], env: { ...process.env, NODE_ENV: "production" } };
    const child = program.endsWith(".mjs") ? fork(new URL(`../${program}`, import.meta.url), [sdk], options) : spawn(program, [sdk], options);
    const page = { child, lines: [], pending: new Set() };
    for (const input of [child.stdout, child.stderr]) createInterface({ input }).on("line", (line) => page.lines.push(line));
    child.on("message", (reply) => page.pending.delete(reply.id) && answer(reply));
    child.on("exit", (code, signal) => page.lines.push(`the process has ended with ${signal ?? code}`));
    child.on("close", (code, signal) => page.pending.forEach((id) => answer({ id, error: `the process has ended with ${signal ?? code}` })));
    pages.set(child.pid, page);
    answer({ id, result: child.pid });
  },
  call({ id, name, args }, { child, pending }) {
    pending.add(id);
    child.send({ id, name, args }, (error) => error && answer({ id, error: error.message }));
  },
  console: ({ id }, { lines }) => answer({ id, result: lines }),
  close: ({ id }, { child }) => answer({ id, result: child.kill("SIGKILL") }),
};

process.on("exit", () => pages.forEach(({ child }) => child.kill("SIGKILL")));
process.on("SIGTERM", () => process.exit(1));
answer({ id: 0, result: process.version });
for await (const line of createInterface({ input: process.stdin })) {
  const request = JSON.parse(line);
  operations[request.op](request, pages.get(request.page));
}
process.exit(0);
