// Parses the resources that a SLURM allocation has on each node from `scontrol --details show job`. The
// environment variables are not enough, since they lack each node's memory and GPUs.
import { groupBy } from "@acme/runtime/values";
import { BatchOutputError } from "../errors.js";

export type Environment = Readonly<Record<string, string | undefined>>;

/** The allocation's part of one node. */
export interface AllocatedNode {
  readonly name: string;
  readonly jobId: string;
  /** The node's component in a heterogeneous job. Null in other jobs. */
  readonly component: string | null;
  readonly cpus: number;
  /** Null where SLURM does not allocate memory. */
  readonly memoryBytes: number | null;
  readonly gpus: number;
  /** Generic resources other than GPUs, in `--gres` syntax, such as `nic:1`. */
  readonly otherGres?: readonly string[];
  /** Host list of the allocation's nodes whose generic resources differ from this node's, if any. */
  readonly unlikeNodes?: string;
}

export interface Allocation {
  /** SLURM's job state, such as `RUNNING`. */
  readonly state: string;
  readonly nodes: readonly AllocatedNode[];
}

/** @throws BatchOutputError */
export function parseAllocation(output: string, jobId: string, env: Environment): Allocation {
  // Keep only this job's records. Given the id of an array's last job, scontrol lists the whole array.
  const records = output.split(/^(?=JobId=)/m).filter((record) => {
    const [firstLine = "", secondLine = ""] = record.split("\n");
    const head = `${firstLine} ${secondLine}`;
    return field(head, "JobId") === jobId || field(head, "HetJobId") === jobId;
  });
  const state = field(records[0] ?? "", "JobState");
  const nodes = records.flatMap(parseNodes);
  if (state === undefined || (state === "RUNNING" && nodes.length === 0)) {
    throw new BatchOutputError("scontrol", output, `it names no nodes of job ${jobId}`);
  }
  return { state, nodes: capCpuCounts(nodes, env) };
}

const field = (text: string, name: string): string | undefined =>
  new RegExp(`(?:^|\\s)${name}=(\\S*)`).exec(text)?.[1];

function parseNodes(record: string): AllocatedNode[] {
  const jobId = field(record, "HetJobId") ?? field(record, "JobId") ?? "";
  const component = field(record, "HetJobOffset") ?? null;
  const lines = record.split("\n").filter((line) => /^\s+Nodes=\S+ CPU_IDs=/.test(line));
  const parseGres = (line: string) => genericResources(field(line, "GRES") ?? "");
  const byGres = groupBy(lines, (line) => JSON.stringify(parseGres(line)));
  return lines.flatMap((line) => {
    const cpus = expandRanges(field(line, "CPU_IDs") ?? "").length;
    const memoryBytes = Number(field(line, "Mem")) * 2 ** 20 || null;
    const otherGresLines = [...byGres.values()].filter((alike) => !alike.includes(line)).flat();
    const unlikeNodes = otherGresLines.map((other) => field(other, "Nodes")).join(",");
    const gres = { ...parseGres(line), ...(unlikeNodes !== "" && { unlikeNodes }) };
    const names = expandHostList(field(line, "Nodes") ?? "");
    return names.map((name) => ({ name, jobId, component, cpus, memoryBytes, ...gres }));
  });
}

/**
 * Caps CPU counts at `SLURM_JOB_CPUS_PER_NODE`. `CPU_IDs` lists hardware threads, even at sites that count
 * a whole core as one CPU.
 */
function capCpuCounts(nodes: AllocatedNode[], env: Environment): AllocatedNode[] {
  // The variable looks like `8(x2),4`.
  const counts = (env.SLURM_JOB_CPUS_PER_NODE ?? "").split(",").flatMap((part) => {
    const [, count, times = 1] = /^(\d+)(?:\(x(\d+)\))?$/.exec(part) ?? [];
    return count === undefined ? [] : new Array<number>(Number(times)).fill(Number(count));
  });
  if (counts.length !== nodes.length) return nodes;
  return nodes.map((node, at) => ({ ...node, cpus: Math.min(node.cpus, counts[at] as number) }));
}

/**
 * Gives each node memory in proportion to its allocated CPUs, for sites that do not allocate memory.
 *
 * @param sizes - one line per node, with its name, memory in MiB and number of CPUs
 */
export function withNodeMemory(nodes: readonly AllocatedNode[], sizes: string): AllocatedNode[] {
  const rows = sizes.split("\n").map((line) => line.trim().split(/\s+/));
  // 1 MiB is what SLURM assumes of a node whose memory is not configured.
  const configuredRows = rows.filter(([, mib]) => Number(mib) > 1);
  const mibPerCpu = new Map(
    configuredRows.map(([name, mib, cpus]) => [name, Number(mib) / Number(cpus)]),
  );
  return nodes.map((node) => {
    const share = Math.floor((mibPerCpu.get(node.name) ?? 0) * node.cpus) * 2 ** 20 || null;
    return { ...node, memoryBytes: node.memoryBytes ?? share };
  });
}

/** Parses a GRES list such as `gpu:a100:2(IDX:0,2),nic:1,scratch(CNT:500)`. */
function genericResources(list: string): Pick<AllocatedNode, "gpus" | "otherGres"> {
  const items = list
    .replace(/\(CNT:(\d+)\)/g, ":$1")
    .replace(/\([^)]*\)/g, "")
    .split(",");
  const counts = new Map<string, number>();
  for (const item of items) {
    const [, name, count] = /^([^:]+):(?:.*:)?(\d+)$/.exec(item) ?? [];
    if (name !== undefined) counts.set(name, (counts.get(name) ?? 0) + Number(count));
  }
  const gpus = counts.get("gpu") ?? 0;
  // A whole node includes both its GPUs and their `mps` or `shard` shares, but a step cannot request both.
  for (const name of gpus > 0 ? ["gpu", "mps", "shard"] : []) counts.delete(name);
  const otherGres = [...counts].flatMap(([name, count]) => (count > 0 ? `${name}:${count}` : []));
  return { gpus, ...(otherGres.length > 0 && { otherGres }) };
}

/** The names in a list such as `gpu7,rack[1-2]n[08-10,12]`. */
export function expandHostList(list: string): string[] {
  const patterns = list.match(/(?:\[[^\]]*\]|[^,[])+/g) ?? [];
  return patterns.flatMap((pattern) => {
    const [, before, ranges, after] = /^([^[]*)\[([^\]]*)\](.*)$/.exec(pattern) ?? [];
    if (ranges === undefined) return [pattern];
    return expandRanges(ranges).flatMap((number) => expandHostList(`${before}${number}${after}`));
  });
}

/** The numbers of `08-10,12`, with their leading zeros. */
function expandRanges(ranges: string): string[] {
  return ranges.split(",").flatMap((range) => {
    const [first = "", last = first] = range.split("-");
    const length = Number(last) - Number(first) + 1;
    return Array.from({ length }, (_, k) => String(Number(first) + k).padStart(first.length, "0"));
  });
}
