// The client's table of large templates, by id. The graphs that are kept share one copy of each, and one
// that the scheduler still has need not be sent again. Small templates go with each graph.
import { type NativeGraph, type TaskTemplate, taskKey } from "@acme/protocol";
import { clientLimits } from "../limits.js";
import type { ClientState, FutureEntry } from "./state.js";

const isLarge = ({ body }: TaskTemplate): boolean =>
  body !== null && body.nbytes >= clientLimits.sharedTemplateBytes;

/** The graph to keep. A function that captures data is packed anew for each call, mostly to the same bytes. */
export function addTemplates(state: ClientState, graph: NativeGraph): NativeGraph {
  if (!graph.templates.some(isLarge)) return graph;
  const templates = graph.templates.map((template) => {
    if (!isLarge(template)) return template;
    const kept = state.templates.get(template.id) ?? { body: template.body, graphs: 0, tasks: 0 };
    kept.graphs += 1;
    state.templates.set(template.id, kept);
    return { ...template, body: kept.body };
  });
  return { ...graph, templates };
}

/** A graph is not kept any more. */
export function dropTemplates(state: ClientState, { templates }: NativeGraph): void {
  for (const template of templates) {
    const kept = isLarge(template) ? state.templates.get(template.id) : undefined;
    if (kept !== undefined && --kept.graphs === 0) state.templates.delete(template.id);
  }
}

/**
 * The graph to send, without the templates that the scheduler has for tasks that this client still desires.
 * From now on its own tasks are such tasks.
 *
 * @param reusable - ids of templates whose tasks have new keys: for a known key the scheduler keeps nothing
 */
export function omitSentTemplates(
  state: ClientState,
  graph: NativeGraph,
  reusable: ReadonlySet<string>,
): NativeGraph {
  const kept = graph.templates.map(({ id }) => (reusable.has(id) ? state.templates.get(id) : null));
  const templates = graph.templates.map((one, at) =>
    kept[at]?.tasks ? { ...one, body: null } : one,
  );
  const { template_of: of } = graph;
  for (const [at, key] of graph.keys.entries()) {
    const entry = state.futures.get(taskKey(key));
    const template = kept[typeof of === "number" ? of : (of[at] as number)];
    if (entry === undefined || !template) continue;
    entry.template = template;
    template.tasks += 1;
  }
  return { ...graph, templates };
}

/** The scheduler may forget the task of this future, or may never have heard of it. */
export function releaseTemplate(entry: FutureEntry): void {
  if (entry.template !== null) entry.template.tasks -= 1;
  entry.template = null;
}
