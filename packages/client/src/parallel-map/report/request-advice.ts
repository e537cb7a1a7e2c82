// Formats the memory advice at the end of a run. If calls requested different amounts, no single size can
// be advised, so each call is compared with its own request.
import { type CallList, type CallsName, taskIdAt } from "@acme/runs";
import { sizeText } from "@acme/runtime/text";
import type { CallRequests } from "../inputs/call-requests.js";
import type { SizedOptions } from "../options/cluster-options.js";
import type { CallUsages } from "./call-usages.js";

/** `calls` has the numbers of the calls, if they have a run folder. */
export function requestAdvice(
  usages: CallUsages,
  options: SizedOptions,
  requests: CallRequests | undefined,
  {
    calls,
    named,
  }: { readonly calls?: CallList | undefined; readonly named?: CallsName | undefined },
): string | undefined {
  if (requests?.memPerCall === undefined) return usages.advice(options, named);
  const measured = requests.memPerCall.values.flatMap((requested, index) => {
    const id = calls === undefined ? index : taskIdAt(calls, index);
    const peak = usages.peakBytes[id] ?? 0;
    return peak > 0 ? { id, peak, requested, share: peak / requested } : [];
  });
  measured.sort((a, b) => a.share - b.share);
  const [median, most] = [measured[(measured.length - 1) >> 1], measured.at(-1)];
  if (median === undefined || most === undefined) return undefined;
  const percent = (share: number) => `${Math.round(100 * share)} %`;
  const whose = usages.inThread ? " (of the worker process, without its child processes)" : "";
  return (
    `memory${whose}: finished calls used a median of ${percent(median.share)} of their own request, ` +
    `max ${percent(most.share)} (call ${most.id}: ${sizeText(most.peak)} of ${sizeText(most.requested)})`
  );
}
