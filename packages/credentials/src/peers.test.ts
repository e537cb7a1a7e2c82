// When certificates do not match, each side gets the reason at once. Uses real connections,
// purpose-made certificates, and skewed clocks.
import { type CommLogEntry, connect, listen } from "@acme/comm";
import { isAcmeError } from "@acme/protocol";
import { describe, expect, it, onTestFinished } from "vitest";
import { makeCertificates } from "./certificates.js";
import type { Certificates } from "./check-certificates.js";

const hourMs = 3_600_000;
const nowMs = Date.now();
const good = makeCertificates("good");
const expired = makeCertificates("old", { fromMs: nowMs - 3 * hourMs, untilMs: nowMs - hourMs });
const early = makeCertificates("early", {
  fromMs: nowMs + 2 * hourMs,
  untilMs: nowMs + 9 * hourMs,
});

/** A client that retried after the refusal would outlast the test. */
const patient = { retry: true, timeoutMs: 600_000 };

/** Connects with retries, as clients do, and gives what each side says. */
async function meet(scheme: string, server: Certificates, client: Certificates, retries = patient) {
  const log: CommLogEntry[] = [];
  const listener = await listen(`${scheme}://127.0.0.1:0`, {
    security: server,
    onConnection: (connection) => connection.abort(),
    onLog: (entry) => log.push(entry),
  });
  onTestFinished(() => listener.close());
  const connecting = connect(listener.address, { security: client, ...retries });
  const error = await connecting.then(
    (connection) => connection.abort(),
    (reason: unknown) => reason,
  );
  await expect.poll(() => log.length).toBeGreaterThan(0);
  return { error: error as Error, logged: log[0]?.message };
}

describe.each(["tls", "wss"])("over %s", (scheme) => {
  it.each([
    ["another cluster", good, makeCertificates("good"), /belongs to another cluster/],
    ["expired", expired, expired, /has expired: start the scheduler again.*clock/],
    ["not valid for two hours", early, early, /is not valid yet.*clock/],
  ])("explains a bad certificate of the scheduler: %s", async (_, server, client, output) => {
    const met = await meet(scheme, server, client);
    expect(isAcmeError(met.error, "TLS_FAILED")).toBe(true);
    expect(met.error.message).toMatch(output);
    expect(met.logged).toMatch(/closed the connection|rejected our/);
  });

  it.each([
    [
      "another cluster",
      { ...makeCertificates("x"), ca: good.ca },
      /belongs to another cluster/,
      /log/,
    ],
    ["expired", { ...expired, ca: good.ca }, /has expired/, /expired at/],
    ["not valid for two hours", { ...early, ca: good.ca }, /not valid yet/, /valid from/],
  ])("explains a bad certificate of the peer: %s", async (_, client, serverError, clientError) => {
    // A client of another cluster only sees the connection close, so it retries until its time is up.
    const brief = { retry: true, timeoutMs: 1_500 };
    const { error, logged } = await meet(scheme, { ...good, ca: client.ca }, client, brief);
    expect(logged).toMatch(serverError);
    expect(error.message).toMatch(clientError);
  });
});

it("tolerates a clock that is an hour behind", async () => {
  const fiftyNineMinutesMs = 59 * 60_000;
  const ahead = nowMs + fiftyNineMinutesMs;
  const fresh = makeCertificates("ahead", { fromMs: ahead - hourMs, untilMs: ahead + hourMs });
  const listener = await listen("tls://127.0.0.1:0", { security: fresh, onConnection: () => {} });
  onTestFinished(() => listener.close());
  const connection = await connect(listener.address, { security: fresh });
  expect(connection.isOpen).toBe(true);
  connection.abort();
});

it.each([
  ["tcp", "tls", /write tls:\/\//],
  ["ws", "wss", /write wss:\/\//],
])("fails a client at once that connects with %s to %s", async (plain, scheme, output) => {
  const log: CommLogEntry[] = [];
  const listener = await listen(`${scheme}://127.0.0.1:0`, {
    security: good,
    onConnection: () => {},
    onLog: (entry) => log.push(entry),
  });
  onTestFinished(() => listener.close());
  const address = listener.address.replace(scheme, plain);
  await expect(connect(address, patient)).rejects.toThrow(output);
  expect(log.map(({ event }) => event)).toEqual(["plaintext-on-tls"]);
});
