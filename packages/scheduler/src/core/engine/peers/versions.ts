// Checks the versions of a registering peer. Another release of acme is rejected. Another Node causes a
// warning, logged once per mismatch. Python packages are compared in a table, as in Dask's version_module.
import { isOldDask, oldestDask, otherReleaseText } from "@acme/protocol";
import type { Packages, PeerVersions } from "../../limits.js";
import type { WorkerState } from "../model.js";
import type { EngineState } from "../state.js";
import { log, type Turn } from "../turn.js";

/** Extracts the versions from Dask's format, `{ host: { node }, packages: { acme } }`. */
export function parsePeerVersions(versions: unknown): PeerVersions {
  const packageVersion = (name: string) => textAt(versions, "packages", name);
  const dask = packageVersion("dask");
  const packages: unknown = versions instanceof Map ? versions.get("packages") : null;
  return {
    node: textAt(versions, "host", "node"),
    acme: packageVersion("acme"),
    dask,
    packages: dask !== null && packages instanceof Map ? packages : null,
  };
}

function textAt(versions: unknown, group: string, name: string): string | null {
  const inner: unknown = versions instanceof Map ? versions.get(group) : undefined;
  const value: unknown = inner instanceof Map ? inner.get(name) : undefined;
  return typeof value === "string" ? value : null;
}

/** Returns the reason for rejecting a peer, or null if it may register. `peer.acme` is 0 for a Dask peer. */
export function versionRefusal(
  state: EngineState,
  role: "worker" | "client",
  peer: { readonly acme: number; readonly versions: PeerVersions },
): string | null {
  if (peer.acme === 0) return oldDaskRefusal(role, peer.versions.dask ?? null);
  const [peerRelease, ownRelease] = [peer.versions.acme, state.settings.versions?.acme ?? null];
  return peerRelease === null || ownRelease === null || peerRelease === ownRelease
    ? null
    : otherReleaseText(role, peerRelease, ownRelease);
}

/** Returns the version warning for a worker, or null if there is none. */
export function workerWarning(turn: Turn, { versions, acme, name }: WorkerState): string | null {
  const local = turn.state.settings.versions;
  if (acme === 0) return packageWarning(turn.state, versions.packages, "This Worker");
  if (local === null) return null;
  const difference = describeDifference(versions, local, "the scheduler");
  if (difference === null) return null;
  const seen = turn.state.loggedVersions;
  if (!seen.has(difference)) {
    seen.add(difference);
    const text = `worker ${name}, and maybe others, ${difference}`;
    log(turn, { level: "warn", event: "versions-differ", text });
  }
  return `this worker ${difference}`;
}

/** Returns the version warning for a client, comparing it with both the scheduler and the workers. */
export function clientWarning(state: EngineState, versions: PeerVersions): string | null {
  const local = state.settings.versions;
  if (local === null) return null;
  const workerCounts = new Map<string, number>();
  for (const worker of state.workers.values()) {
    if (worker.acme === 0) continue;
    // "%" is a placeholder, which is replaced below with the number of workers that have this difference.
    const difference = describeDifference(versions, worker.versions, "%");
    if (difference !== null) workerCounts.set(difference, (workerCounts.get(difference) ?? 0) + 1);
  }
  const schedulerDifference = describeDifference(versions, local, "the scheduler");
  const parts = schedulerDifference === null ? [] : [schedulerDifference];
  for (const [text, count] of workerCounts) {
    parts.push(text.replaceAll("%", count === 1 ? "a worker" : `${count} workers`));
  }
  return parts.length === 0 ? null : `this client ${parts.join("; it ")}`;
}

function describeDifference(
  peer: PeerVersions,
  other: PeerVersions,
  otherLabel: string,
): string | null {
  if (peer.node === null || other.node === null) return null;
  if (majorVersion(peer.node) === majorVersion(other.node)) return null;
  const consequence = "features of the newer version fail on the older one";
  return `runs Node ${peer.node}, ${otherLabel} ${other.node} (${consequence})`;
}

const majorVersion = (version: string): string | undefined => version.split(".")[0];

/** Returns an error message if a peer's Dask version is too old, and null otherwise. */
function oldDaskRefusal(role: "worker" | "client", dask: string | null): string | null {
  if (dask === null || !isOldDask(dask)) return null;
  return (
    `this ${role} runs dask ${dask}, whose graphs this scheduler cannot read: it supports the ` +
    `protocol of ${oldestDask.join(".")} and later. Install a newer dask and distributed`
  );
}

/** Returns the package versions of the first Python worker that reported any, falling back to the clients. */
export function sharedPackages(state: EngineState): Packages | null {
  for (const { acme, versions } of state.workers.values()) {
    if (acme === 0 && versions.packages != null) return versions.packages;
  }
  for (const { packages } of state.clients.values()) if (packages !== null) return packages;
  return null;
}

/**
 * Returns Dask's table of the packages that differ between a peer and the workers, or null if none do.
 *
 * @param name - the heading of the peer's column
 */
export function packageWarning(
  state: EngineState,
  source: Packages | null | undefined,
  name: string,
): string | null {
  if (source == null) return null;
  const shared = sharedPackages(state) ?? source;
  const workers: Packages[] = [];
  for (const { acme, versions } of state.workers.values()) {
    if (acme === 0 && versions.packages != null) workers.push(versions.packages);
  }
  const rows: string[][] = [];
  for (const packageName of [...source.keys()].sort()) {
    const local = versionText(source, packageName);
    const workerVersions = [...new Set(workers.map((one) => versionText(one, packageName)))];
    if (workerVersions.every((one) => one === local)) continue;
    const column =
      workerVersions.length === 1
        ? (workerVersions[0] as string)
        : `{${workerVersions.map(quoted).join(", ")}}`;
    rows.push([packageName, local, versionText(shared, packageName), column]);
  }
  if (rows.length === 0) return null;
  const table = formatTable(["Package", name, "Scheduler", "Workers"], rows);
  return `Mismatched versions found\n\n${table}`;
}

function versionText(packages: Packages, name: string): string {
  const version = packages.get(name);
  if (version === undefined) return "MISSING";
  return version === null ? "None" : String(version);
}

const quoted = (text: string): string => `'${text}'`;

function formatTable(headers: readonly string[], rows: readonly string[][]): string {
  const widths = headers.map((head, i) =>
    Math.max(...[headers, ...rows].map((row) => row[i]!.length), head.length),
  );
  const border = `+-${widths.map((width) => "-".repeat(width)).join("-+-")}-+`;
  const formatRow = (cells: readonly string[]) =>
    `| ${cells.map((cell, i) => cell.padEnd(widths[i]!)).join(" | ")} |`;
  return [border, formatRow(headers), border, ...rows.map(formatRow), border].join("\n");
}
