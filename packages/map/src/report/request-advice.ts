// Formats the memory advice at the end of a run. If calls requested different amounts, no single size can
// be advised, so each call is compared with its own request.
import { type CallList, type CallNamer, taskIdAt } from "@acme/changes";
import { sizeText } from "@acme/runtime/text";
import type { CallRequests } from "../inputs/call-requests.js";
import type { ResourceOptions } from "../options/cluster-options.js";
import type { CallUsages } from "./call-usages.js";

/** `calls` has the numbers of the calls, if they have a run folder. */
export function requestAdvice(
  usages: CallUsages,
  options: ResourceOptions,
  requests: CallRequests | undefined,
  {
    calls,
    named,
  }: { readonly calls?: CallList | undefined; readonly named?: CallNamer | undefined },
): string | undefined {
  if (requests?.memPerCall === undefined) return usages.advice(options, named);
  const measuredCalls = requests.memPerCall.values.flatMap((requested, index) => {
    const id = calls === undefined ? index : taskIdAt(calls, index);
    const peak = usages.peakBytes[id] ?? 0;
    return peak > 0 ? { id, peak, requested, share: peak / requested } : [];
  });
  measuredCalls.sort((a, b) => a.share - b.share);
  const [median, highest] = [measuredCalls[(measuredCalls.length - 1) >> 1], measuredCalls.at(-1)];
  if (median === undefined || highest === undefined) return undefined;
  const percent = (share: number) => `${Math.round(100 * share)} %`;
  const scopeNote = usages.inThread ? " (of the worker process, without its child processes)" : "";
  return (
    `memory${scopeNote}: finished calls used a median of ${percent(median.share)} of their own request, ` +
    `max ${percent(highest.share)} (call ${highest.id}: ${sizeText(highest.peak)} of ${sizeText(highest.requested)})`
  );
}
