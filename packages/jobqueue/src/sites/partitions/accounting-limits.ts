// `parseAccountingLimits` reads from the output of `sacctmgr` which limits SLURM's accounting puts on one of this
// user's jobs. They come from the partition's quality of service (QOS), the job's QOS, and the user's "association"
// with an account. They affect only acme's warnings and its additions to a request; SLURM decides whether a job may
// run.
import { parseQosMemory, parseTimeLimit } from "./partitions.js";

export interface AccountingLimit {
  /** CPUs, GPUs, MiB of memory, or milliseconds. */
  readonly amount: number;
  /** The source of the limit, such as `the quality of service short`. */
  readonly owner: string;
  /** What it applies to, such as `per user`. */
  readonly scope: string;
}

/** The strictest limit on each resource; undefined where there is none. */
export type AccountingLimits = Readonly<
  Partial<Record<"cpus" | "gpus" | "memoryMib" | "timeMs", AccountingLimit | undefined>>
>;

/** Where a job is charged. An undefined account or quality of service stands for the user's default. */
export interface BillingTarget {
  readonly cluster: string;
  readonly partition: string;
  readonly partitionQos: string | null;
  readonly account: string | undefined;
  readonly qos: string | undefined;
}

/** The scope of each limit column before `MaxWall` in the two formats below. Associations lack the last column. */
const scopes = ["per job", "per node", "for all its jobs together", "per user"] as const;
const limitColumns = "MaxTRES,MaxTRESPerNode,GrpTRES";

/** For `sacctmgr --parsable2 --noheader show user NAME withassoc`. */
export const associationFormat = `Cluster,DefaultAccount,Account,Partition,DefaultQOS,QOS,${limitColumns},MaxWall`;
/** For `sacctmgr --parsable2 --noheader show qos`. */
export const qosFormat = `Name,Flags,${limitColumns},MaxTRESPerUser,MaxWall`;

interface LimitSource {
  readonly owner: string;
  /** A list such as `cpu=2,mem=1G` for each of the scopes. */
  readonly lists: readonly string[];
}

const parseRows = (output: string): string[][] => output.split("\n").map((line) => line.split("|"));

export function parseAccountingLimits(
  output: { readonly associations: string; readonly qos: string },
  charge: BillingTarget,
): AccountingLimits {
  const sources = limitSources(output, charge);
  const countParser = (name: string) => (list: string) =>
    Number(new RegExp(`(?:^|,)${name}=(\\d+)(?:,|$)`).exec(list)?.[1]) || null;
  return {
    cpus: strictestLimit(sources, countParser("cpu")),
    gpus: strictestLimit(sources, countParser("gres/gpu")),
    memoryMib: strictestLimit(sources, parseQosMemory),
    timeMs: strictestLimit(
      // `MaxWall` is the last column of both formats.
      sources.map(({ owner, lists }) => ({ owner, lists: lists.slice(-1) })),
      (text) => parseTimeLimit(text) ?? null,
    ),
  };
}

/** Lists the sources of limits in SLURM's order of precedence. The first to set a limit wins, even if higher. */
function limitSources(
  output: { readonly associations: string; readonly qos: string },
  charge: BillingTarget,
): LimitSource[] {
  const accountRows = parseRows(output.associations).filter(
    ([cluster, defaultAccount, account]) =>
      cluster === charge.cluster && account === (charge.account?.toLowerCase() ?? defaultAccount),
  );
  const inPartition = (name: string) => accountRows.find(([, , , partition]) => partition === name);
  const association = inPartition(charge.partition) ?? inPartition("");
  if (association === undefined) return [];
  const [, , account, , defaultQos, allowedQos = "", ...lists] = association;
  const onlyQos = allowedQos.includes(",") ? "" : allowedQos;
  const qosRow = (name: string | null) =>
    parseRows(output.qos).find(([each]) => each === name?.toLowerCase());
  const jobQosRow = qosRow(charge.qos ?? (defaultQos || onlyQos || "normal"));
  const partitionQosRow = qosRow(charge.partitionQos);
  const rows = /OverPartQOS/i.test(jobQosRow?.[1] ?? "")
    ? [jobQosRow, partitionQosRow]
    : [partitionQosRow, jobQosRow];
  return [
    ...rows.flatMap((row) =>
      row === undefined ? [] : { owner: `the quality of service ${row[0]}`, lists: row.slice(2) },
    ),
    { owner: `your account ${account}`, lists },
  ];
}

/** Takes the limit of the first source that sets one in each scope, and returns the lowest of those. */
function strictestLimit(
  sources: readonly LimitSource[],
  parseAmount: (list: string) => number | null,
): AccountingLimit | undefined {
  const limits = scopes.flatMap((scope, at) => {
    const definedLimits = sources.flatMap(({ owner, lists }) => {
      const amount = parseAmount(lists[at] ?? "");
      return amount === null ? [] : { amount, owner, scope };
    });
    return definedLimits.slice(0, 1);
  });
  return limits.sort((a, b) => a.amount - b.amount)[0];
}
