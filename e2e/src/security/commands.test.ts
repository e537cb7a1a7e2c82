// A user who starts or joins a cluster with bad credentials learns what is wrong and what to do.
// Runs the commands and a client as real processes.
import { chmodSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { LocalCluster } from "@acme/client";
import {
  createClusterDirectory,
  listClusters,
  makeCertificates,
  openClusterDirectory,
} from "@acme/credentials";
import { execa } from "execa";
import { describe, expect, it } from "vitest";
import { command, TestFolder } from "../cluster-processes/processes.js";
import { expectFasterInSoak, firstInCi, itInSoak } from "../soak-mode.js";
import { ClusterSite } from "./cluster-site.js";

const hourMs = 3_600_000;
const minuteMs = 60_000;
const e2e = fileURLToPath(new URL("../../", import.meta.url));

/** A program of a user that connects, prints the number of workers and ends. */
function program(target: string, env: Readonly<Record<string, string>> = {}) {
  const code = `
    import { Client } from "@acme/client";
    const startMs = performance.now();
    try {
      const client = await Client.connect(${target}, { timeoutMs: 20_000 });
      console.log("connected");
      await client.close();
    } catch (error) {
      console.log(error.code, error.message, Math.round(performance.now() - startMs));
    }`;
  return execa(process.execPath, ["--input-type=module", "--eval", code], { cwd: e2e, env });
}

describe("the name of a cluster", () => {
  itInSoak("belongs to one scheduler at a time, and is free again after a kill", async () => {
    await using first = await ClusterSite.start("crown", "--port", "0");
    const { pid } = first.directory.contact()!;
    const second = await command("scheduler", ["--name", "crown", "--port", "0"]);
    expect(second.exitCode).toBe(1);
    expect(second.stderr).toMatch(/crown has a scheduler already, at tls:.*--name/);
    process.kill(pid!, "SIGKILL");
    const before = first.directory.token;
    await using third = await ClusterSite.start("crown", "--port", "0");
    expect(third.directory.token).toBe(before);
    await third.startWorkers(1);
  });

  it("is generated for unnamed schedulers, which leave nothing behind", async () => {
    const args = ["--port", "0", "--no-dashboard"];
    const named = new Set(listClusters());
    const schedulers = [command("scheduler", args), command("scheduler", args)];
    const fresh = () => listClusters().filter((name) => !named.has(name) && name !== "default");
    await expect.poll(() => fresh().length, { timeout: 20_000 }).toBeGreaterThan(0);
    await expect.poll(() => openClusterDirectory("default").contact()).not.toBeNull();
    await expect.poll(() => openClusterDirectory(fresh()[0]!).contact()).not.toBeNull();
    for (const scheduler of schedulers) scheduler.kill("SIGTERM");
    await Promise.all(schedulers);
    expect(fresh()).toEqual([]);
    expect(openClusterDirectory("default").contact()).toBeNull();
  });
});

describe("loosened file modes", () => {
  it.each(firstInCi(1, ["key.pem", ""]))("of %j are refused", async (file) => {
    await using site = await ClusterSite.start("loose", "--port", "0");
    const { folder } = site.directory;
    const path = file === "" ? folder : `${folder}/${file}`;
    const [looser, tight] = file === "" ? [0o755, 0o700] : [0o640, 0o600];
    const { address } = site.directory.contact()!;
    chmodSync(path, looser);
    const remedy = `chmod ${tight.toString(8)} ${path}`;
    const [worker, scheduler, ...programs] = await Promise.all([
      command("worker", ["--cluster", "loose"]),
      command("scheduler", ["--name", "loose", "--port", "0"]),
      program('"loose"'),
      program(`"${address}"`),
    ]);
    for (const { exitCode, stderr } of [worker, scheduler]) {
      expect([exitCode, stderr]).toEqual([1, expect.stringContaining(remedy)]);
    }
    for (const { stdout } of programs) expect(stdout).toContain(remedy);
    chmodSync(path, tight);
    expect((await program('"loose"')).stdout).toBe("connected");
  });
});

itInSoak("world-readable keys on the command line are used with a warning", async () => {
  using folder = new TestFolder();
  const texts = makeCertificates("shown");
  const flags = (["ca", "cert", "key"] as const).flatMap((part) => {
    const file = folder.file(`${part}.pem`);
    writeFileSync(file, texts[part]);
    chmodSync(file, 0o604);
    return [part === "ca" ? "--tls-ca-file" : `--tls-${part}`, file];
  });
  await using site = await ClusterSite.start("shown", "--port", "0", ...flags);
  await site.startWorkers(2, ...flags);
  const remedy = `\\(mode 604\\).* chmod 600 ${folder.file("key.pem")}`;
  const reported = site.output.match(new RegExp(`^acme-\\w+: WARNING: .*${remedy}`, "gm")) ?? [];
  expect(reported.map((line) => line.split(":")[0])).toEqual(["acme-scheduler", "acme-worker"]);
});

describe("certificate dates", () => {
  /** A directory as it is made where the clock is ahead of ours by this much. */
  const madeAhead = (name: string, aheadMs: number, forMs: number) => {
    const nowMs = Date.now() + aheadMs;
    const validity = { fromMs: nowMs - hourMs, untilMs: nowMs + forMs };
    try {
      createClusterDirectory(name, { validity });
    } catch {
      // It says already that it cannot be used; the commands must, too.
    }
  };

  itInSoak("tolerates a clock that is off by almost an hour", async () => {
    madeAhead("skewed", 59 * minuteMs, 365 * 24 * hourMs);
    const { security } = openClusterDirectory("skewed");
    await using site = await ClusterSite.start("skewed", "--port", "0");
    expect(site.security).toEqual(security);
    await site.startWorkers(1);
    expect((await program('"skewed"')).stdout).toBe("connected");
  });

  it.each(
    firstInCi(1, [
      ["expired", -3 * hourMs, hourMs, /expired at .*acme-scheduler\S* --name/],
      ["early", 3 * hourMs, hourMs, /are valid from .*Correct its clock/],
    ]),
  )("certificates that are %s are refused, and renewed by the scheduler", async (...given) => {
    const [name, aheadMs, forMs, output] = given;
    madeAhead(name, aheadMs, forMs);
    const worker = await command("worker", ["--cluster", name]);
    expect([worker.exitCode, worker.stderr]).toEqual([1, expect.stringMatching(output)]);
    expect((await program(`"${name}"`)).stdout).toMatch(output);
    await using site = await ClusterSite.start(name, "--port", "0");
    await site.startWorkers(1);
  });
});

describe("mismatched credentials", () => {
  itInSoak("of another cluster are identified as such at once", async () => {
    await using site = await ClusterSite.start("ours", "--port", "0");
    await using other = await ClusterSite.start("theirs", "--port", "0");
    const { address } = site.directory.contact()!;
    const worker = await command("worker", [address, "--cluster", "theirs", "--nthreads", "1"]);
    expect([worker.exitCode, worker.stderr]).toEqual([
      78,
      expect.stringMatching(/belongs to another cluster/),
    ]);
    expect(other.schedulerPid).toBeDefined();
    await expect.poll(() => site.output).toMatch(/closed the connection, .* another cluster/);
  });

  it("plaintext connections are refused, and both sides report why", async () => {
    await using site = await ClusterSite.start("secret", "--port", "0");
    const plain = site.directory.contact()!.address.replace("tls", "tcp");
    const { stdout } = await program(`"${plain}"`);
    expect(stdout).toMatch(/^TLS_REQUIRED .*it expects TLS: write tls:\/\//);
    expectFasterInSoak(Number(stdout.split(" ").at(-1)), 1000);
    const worker = await command("worker", [plain, "--nthreads", "1"]);
    expect([worker.exitCode, worker.stderr]).toEqual([78, expect.stringMatching(/write tls:/)]);
    expect(site.output).toMatch(/it speaks no TLS; it must connect with tls:\/\//);
  });
});

describe("--insecure", () => {
  it("is needed for plaintext", async () => {
    for (const args of [
      ["--protocol", "tcp"],
      ["--host", "ws://127.0.0.1"],
    ]) {
      const scheduler = await command("scheduler", [...args, "--port", "0"]);
      expect(scheduler.exitCode).toBe(1);
      expect(scheduler.stderr).toMatch(/is not encrypted.*--insecure/);
    }
  });

  it("warns at the start, in every worker command and in every client, once", async () => {
    await using site = await ClusterSite.start("open", "--port", "0", "--insecure");
    const { address } = site.directory.contact()!;
    expect(address).toMatch(/^tcp:\/\/127\.0\.0\.1:/);
    await expect
      .poll(() => site.output)
      .toMatch(/WARNING: Anyone who can reach tcp:.* can run code/);
    await site.startWorkers(2);
    const warning = /the connection with tcp:\S+ is not encrypted/g;
    expect(site.output.match(warning)).toHaveLength(1);
    for (const target of ['"open"', `"${address}"`]) {
      const { stdout, stderr } = await program(target);
      expect(stdout).toBe("connected");
      expect(stderr.match(warning)).toHaveLength(1);
    }
  });
});

itInSoak("Dask's require-encryption overrides --insecure wherever it is set", async () => {
  await using site = await ClusterSite.start("lax", "--port", "0", "--insecure");
  const { address } = site.directory.contact()!;
  const env = { DASK_DISTRIBUTED__COMM__REQUIRE_ENCRYPTION: "True" };
  const refusal =
    /tcp:\/\/127\S+: .*require-encryption \(environment variable DASK_DISTRIBUTED__COMM/;
  const [scheduler, worker, open, ...programs] = await Promise.all([
    command("scheduler", ["--name", "laxer", "--port", "0", "--insecure"], [], { env }),
    command("worker", [address], [], { env }),
    command("worker", ["--cluster", "lax", "--protocol", "tls"], [], { env }),
    program(`"${address}"`, env),
    program('"lax"', env),
    program("await (await import('@acme/client')).LocalCluster.start({ security: false })", env),
  ]);
  for (const { exitCode, stderr } of [scheduler, worker, open]) {
    expect([exitCode, stderr]).toEqual([1, expect.stringMatching(refusal)]);
  }
  for (const { stdout } of programs) expect(stdout).toMatch(refusal);
  expect(listClusters()).not.toContain("laxer");
  await using strict = await ClusterSite.start("strict", "--port", "0");
  const { exitCode, stderr } = await command(
    "worker",
    ["--cluster", "strict", "--protocol", "tcp"],
    [],
    { env },
  );
  expect([exitCode, stderr]).toEqual([1, expect.stringMatching(refusal)]);
  expect((await program(`"${strict.name}"`, env)).stdout).toBe("connected");
});

it("a local cluster registers itself for other programs, and unregisters on close", async () => {
  const locals = () => listClusters().filter((name) => name.startsWith("local-"));
  const cluster = await LocalCluster.start({ nWorkers: 1, logLevel: "silent" });
  expect(cluster.schedulerAddress).toMatch(/^tls:/);
  await expect.poll(locals).toHaveLength(1);
  for (const target of [cluster.schedulerAddress, ...locals()]) {
    expect((await program(`"${target}"`)).stdout).toBe("connected");
  }
  expect(openClusterDirectory(locals()[0]!).security).toEqual(cluster.security);
  await cluster.close();
  expect(locals()).toEqual([]);
});

it("a local cluster uses plaintext only on request", async () => {
  await using cluster = await LocalCluster.start({ nWorkers: 0, security: false });
  expect(cluster.schedulerAddress).toMatch(/^tcp:/);
  expect(cluster.security).toBeUndefined();
});
