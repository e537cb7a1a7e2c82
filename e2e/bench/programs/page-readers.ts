// A process full of open pages, each of which asks as the dashboard's overview does. Given a number of
// seconds, it says how many answers came in that time and how long the slowest took. What a page does
// with an answer is not the scheduler's business, so that most are not even unpacked.
import { Agent, get } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { gunzipSync } from "node:zlib";
import { timelinePartsPerResponse } from "@acme/protocol/dashboard";
import { parametersOf, report } from "./serve.js";

const { url, token, pages } = parametersOf<{ url: string; token: string; pages: number }>();
const headers = { authorization: `Bearer ${token}`, "accept-encoding": "gzip" };
let answers = 0;
let slowestMs = 0;

/** A browser has up to six connections for each page. */
function ask(agent: Agent, path: string): Promise<() => string> {
  const begun = performance.now();
  return new Promise((resolve, reject) => {
    const request = get(`${url}/${path}`, { agent, headers }, (response) => {
      const chunks: Buffer[] = [];
      response.on("data", (chunk: Buffer) => chunks.push(chunk));
      response.on("end", () => {
        const body = Buffer.concat(chunks);
        answers += 1;
        slowestMs = Math.max(slowestMs, performance.now() - begun);
        const isPacked = response.headers["content-encoding"] === "gzip";
        resolve(() => String(isPacked ? gunzipSync(body) : body));
      });
    });
    request.on("error", reject);
  });
}

async function repeat(turn: () => Promise<number>): Promise<never> {
  for (;;) {
    // As the page does when there is no answer.
    await sleep(await turn().catch(() => 1_000));
  }
}

const numberIn = (text: string, pattern: RegExp): number => Number(pattern.exec(text)?.[1]);

async function openPage(): Promise<void> {
  const agent = new Agent({ keepAlive: true, maxSockets: 6 });
  const status = (await ask(agent, "status.json?"))();
  const isLarge = numberIn(status, /"workerCount":(\d+)/) > 200;
  let next = "";
  void repeat(async () => {
    await ask(agent, "status.json?");
    return 1_000;
  });
  void repeat(async () => {
    const text = (await ask(agent, `timeline.json?${next}`))();
    const parts = text.slice(text.indexOf('"parts":['), text.indexOf('"growing":['));
    const places = [...parts.matchAll(/"index":(\d+)/g)].map(([, index]) => index);
    const epoch = numberIn(text, /"epoch":(\d+)/);
    if (places.length > 0) next = `epoch=${epoch}&part=${places.at(-1)}`;
    if (places.length >= timelinePartsPerResponse) return 0;
    return isLarge ? 5_000 : 1_500;
  });
  const rarely = { "failures.json?": 5_000, "history.json?": 5_000 };
  const paths = isLarge ? { ...rarely, "workers.json?": 2_000 } : rarely;
  for (const [path, pauseMs] of Object.entries(paths)) {
    void repeat(async () => {
      await ask(agent, path);
      return pauseMs;
    });
  }
}

for (let page = 0; page < pages; page++) {
  // People do not open them in the same moment.
  setTimeout(openPage, Math.random() * 2_000);
}
process.stdout.write("ready\n");
process.stdin.on("data", async (seconds) => {
  answers = slowestMs = 0;
  await sleep(Number(String(seconds)) * 1_000);
  report({ answers, slowestMs });
});
