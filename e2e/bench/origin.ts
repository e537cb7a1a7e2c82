// When, where and with which versions the figures of a suite were measured, read from its record.
// Knows none of the figures.
import { fieldIn } from "#e2e/harness/circumstances.js";

const peers = /^(node|python|distributed|dask-jobqueue|esi-acme|hyperqueue|joblib|ray) /;

/** @throws Error unless all figures are of one commit on one machine */
export function originOf(
  sections: ReadonlyMap<string, string>,
  suite: string,
  workloads: readonly string[],
) {
  const distinct = (name: Parameters<typeof fieldIn>[1]) => [
    ...new Set(workloads.flatMap((one) => fieldIn(sections.get(one) ?? "", name))),
  ];
  const [machine, ...others] = distinct("machine");
  if (others.length > 0 || distinct("commit").length > 1) {
    throw new Error(
      `the figures of ${suite} are not from one run: pnpm bench ${suite} renews them`,
    );
  }
  const versions = new Set(distinct("versions").flatMap((line) => line.split(", ")));
  const shown = [...versions].filter((one) => peers.test(one)).sort();
  return { machine, date: distinct("date")[0], versions: shown.join(", ") };
}
