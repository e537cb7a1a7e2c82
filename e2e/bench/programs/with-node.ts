// What no scheduler in Node can be faster than: a client, a relay and a worker that pass messages on and do
// nothing else, or two writers of files. Does what latency.ts, data.ts and parallel-map.ts do;
// each part is a process or thread of this file.
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import {
  closeSync,
  fdatasync,
  fsyncSync,
  mkdtempSync,
  openSync,
  readFileSync,
  renameSync,
  writeSync,
} from "node:fs";
import net, { type AddressInfo, type Socket } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import tls from "node:tls";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { parentPort, Worker, workerData } from "node:worker_threads";
import { answer, check, type Figures, parametersOf, percentiles } from "./serve.js";

interface Given {
  readonly program: "latency" | "data" | "parallel-map";
  readonly tasks: number;
  readonly pauseMs: number;
  readonly bytes: number;
  readonly rounds: number;
  readonly calls: number;
  readonly folder: string;
  readonly fsync: boolean;
}

const parameters = parametersOf<Given>();

/** Serves on a free port, and tells the client's process which. */
function listen(onSocket: (socket: Socket) => void): void {
  const files = credentials();
  const server = files === undefined ? net.createServer() : tls.createServer(files);
  server.on(files === undefined ? "connection" : "secureConnection", (socket: Socket) => {
    onSocket(socket.setNoDelay().on("error", () => {}));
  });
  server.listen(0, "127.0.0.1", () => process.send?.((server.address() as AddressInfo).port));
}

async function connect(port: number): Promise<Socket> {
  const files = credentials();
  const place = { host: "127.0.0.1", port };
  const socket = files === undefined ? net.connect(place) : tls.connect({ ...files, ...place });
  await once(socket, files === undefined ? "connect" : "secureConnect");
  return socket.setNoDelay();
}

function credentials() {
  if (parameters.scheme === "tcp") return undefined;
  const { ca, cert, key } = parameters.tls;
  return { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) };
}

/** Between the worker, which connects first, and the client. */
function relay(): void {
  let first: Socket | undefined;
  listen((socket) => {
    if (first === undefined) first = socket;
    else first.pipe(socket).pipe(first);
  });
}

const noOrder = -1;

/** Computes in another thread, as a worker must that is to answer while a task runs. */
async function worker(relayPort: number): Promise<void> {
  const socket = await connect(relayPort);
  // The quickest way to wake a thread; the way back has to wake a loop that waits for sockets too.
  const order = new Int32Array(new SharedArrayBuffer(4)).fill(noOrder);
  const argv = [process.argv[2], "thread"];
  const thread = new Worker(new URL(import.meta.url), { argv, workerData: order });
  await once(thread, "message");
  socket.on("data", (number: Buffer) => {
    Atomics.store(order, 0, Number(number));
    Atomics.notify(order, 0);
  });
  thread.on("message", (result: number) => socket.write(`${result}`));
  listen(holdValue);
}

function compute(order: Int32Array): void {
  parentPort?.postMessage("ready");
  for (;;) {
    Atomics.wait(order, 0, noOrder);
    parentPort?.postMessage(Atomics.exchange(order, 0, noOrder) + 1);
  }
}

/** Takes values of the size that all have, says that each is there, and gives it back when asked. */
function holdValue(socket: Socket): void {
  let value = Buffer.alloc(0);
  let missing = 0;
  socket.on("data", (part: Buffer) => {
    if (missing === 0 && part.length === 1) {
      socket.write(value);
      return;
    }
    if (missing === 0) {
      missing = parameters.bytes;
      value = Buffer.allocUnsafeSlow(missing);
    }
    part.copy(value, value.length - missing);
    missing -= part.length;
    if (missing === 0) socket.write("+");
  });
}

async function data(workerPort: number): Promise<Figures> {
  const { bytes, rounds } = parameters;
  const socket = await connect(workerPort);
  const scattered: number[] = [];
  const gathered: number[] = [];
  for (let round = 0; round < rounds; round++) {
    const value = Buffer.alloc(bytes, 7);
    const startMs = performance.now();
    socket.write(value);
    await once(socket, "data");
    const thereMs = performance.now();
    const back = Buffer.allocUnsafeSlow(bytes);
    socket.write("?");
    for (let at = 0; at < bytes; ) at += ((await once(socket, "data"))[0] as Buffer).copy(back, at);
    gathered.push(performance.now() - thereMs);
    scattered.push(thereMs - startMs);
    check(back[bytes - 1] === 7, "data");
  }
  const rate = (milliseconds: number[]) => bytes / 1000 / percentiles(milliseconds).p50!;
  return { scatterDirect: rate(scattered), gatherDirect: rate(gathered) };
}

async function latency(relayPort: number): Promise<Figures> {
  const socket = await connect(relayPort);
  const milliseconds: number[] = [];
  for (let i = 0; i < parameters.tasks; i++) {
    if (parameters.pauseMs > 0) await sleep(parameters.pauseMs);
    const startMs = performance.now();
    socket.write(`${i}`);
    const [result] = await once(socket, "data");
    milliseconds.push(performance.now() - startMs);
    check(Number(result) === i + 1, "latency");
  }
  return percentiles(milliseconds);
}

/** As large as the file of one number in a map. */
const resultFile = Buffer.alloc(4_542, "\x89HDF\r\n\x1a\n", "latin1");
/** Files that are flushed together. */
const filesTogether = 64;

/** Writes every second file of a map when it is told to. */
function writer(first: number): void {
  const { calls } = parameters;
  process.send?.(0);
  process.on("message", async (folder: string) => {
    const paths: string[] = [];
    for (let i = first; i < calls; i += 2) paths.push(join(folder, `f_${i}.h5`));
    while (paths.length > 0) await publish(folder, paths.splice(0, filesTogether));
    process.send?.(0);
  });
}

const flush = promisify(fdatasync);

/** No more than it takes for files to be whole and on the disk, with their names, or not there. */
async function publish(folder: string, paths: readonly string[]): Promise<void> {
  const open = paths.map((path) => openSync(`${path}.part`, "wx"));
  for (const file of open) writeSync(file, resultFile);
  if (parameters.fsync) await Promise.all(open.map((file) => flush(file)));
  for (const file of open) closeSync(file);
  for (const path of paths) renameSync(`${path}.part`, path);
  if (!parameters.fsync) return;
  const names = openSync(folder, "r");
  fsyncSync(names);
  closeSync(names);
}

async function files(writers: readonly ChildProcess[]) {
  const folder = mkdtempSync(join(parameters.folder, "map-"));
  const startMs = performance.now();
  const done = writers.map((each) => once(each, "message"));
  for (const each of writers) each.send(folder);
  await Promise.all(done);
  const container = join(folder, "f.h5");
  await publish(folder, [container]);
  return { milliseconds: performance.now() - startMs, container };
}

async function client(): Promise<void> {
  const parts: ChildProcess[] = [];
  const start = async (...role: string[]) => {
    const part = fork(fileURLToPath(import.meta.url), [process.argv[2] as string, ...role]);
    parts.push(part);
    return (await once(part, "message"))[0] as number;
  };
  if (parameters.program === "parallel-map") {
    for (const first of ["0", "1"]) await start("writer", first);
    await answer(() => files(parts));
  } else {
    const relayPort = await start("relay");
    const workerPort = await start("worker", `${relayPort}`);
    await answer(() => (parameters.program === "data" ? data(workerPort) : latency(relayPort)));
  }
  for (const part of parts) part.kill();
  process.exit();
}

const [role, given] = process.argv.slice(3);
if (role === "relay") relay();
else if (role === "worker") await worker(Number(given));
else if (role === "thread") compute(workerData);
else if (role === "writer") writer(Number(given));
else await client();
