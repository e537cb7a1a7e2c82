// Deduplicates large templates (a serialized function with its shared arguments). Kept graphs share one
// copy of each, and a template that the scheduler still has is not resent. Small templates are sent with
// every graph.
import { type NativeGraph, type TaskTemplate, taskKey } from "@acme/protocol";
import { clientLimits } from "../limits.js";
import type { ClientState, FutureEntry } from "./state.js";

const isLarge = ({ body }: TaskTemplate): boolean =>
  body !== null && body.nbytes >= clientLimits.sharedTemplateBytes;

/**
 * Returns the graph with its large templates replaced by shared copies. A function that captures data is
 * serialized again for each call, usually to the same bytes.
 */
export function addTemplates(state: ClientState, graph: NativeGraph): NativeGraph {
  if (!graph.templates.some(isLarge)) return graph;
  const templates = graph.templates.map((template) => {
    if (!isLarge(template)) return template;
    const cached = state.templates.get(template.id) ?? { body: template.body, graphs: 0, tasks: 0 };
    cached.graphs += 1;
    state.templates.set(template.id, cached);
    return { ...template, body: cached.body };
  });
  return { ...graph, templates };
}

/** Releases the templates of a graph that is being dropped. */
export function dropTemplates(state: ClientState, { templates }: NativeGraph): void {
  for (const template of templates) {
    const cached = isLarge(template) ? state.templates.get(template.id) : undefined;
    if (cached !== undefined && --cached.graphs === 0) state.templates.delete(template.id);
  }
}

/**
 * Returns the graph without the templates that the scheduler still holds for this client's tasks. Also
 * records that the graph's own tasks now keep those templates alive.
 *
 * @param reusable - ids of templates whose tasks have new keys; the scheduler keeps no template for a key
 *   that it already knows
 */
export function omitSentTemplates(
  state: ClientState,
  graph: NativeGraph,
  reusable: ReadonlySet<string>,
): NativeGraph {
  const cached = graph.templates.map(({ id }) =>
    reusable.has(id) ? state.templates.get(id) : null,
  );
  const templates = graph.templates.map((one, at) =>
    cached[at]?.tasks ? { ...one, body: null } : one,
  );
  const { template_of: templateIndexes } = graph;
  for (const [at, key] of graph.keys.entries()) {
    const entry = state.futures.get(taskKey(key));
    const template =
      cached[
        typeof templateIndexes === "number" ? templateIndexes : (templateIndexes[at] as number)
      ];
    if (entry === undefined || !template) continue;
    entry.template = template;
    template.tasks += 1;
  }
  return { ...graph, templates };
}

/** Stops relying on this future's task to keep its template alive on the scheduler. */
export function releaseTemplate(entry: FutureEntry): void {
  if (entry.template !== null) entry.template.tasks -= 1;
  entry.template = null;
}
