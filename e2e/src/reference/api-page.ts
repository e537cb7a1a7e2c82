// docs/reference/api.md: every export of @acme/acme, by topic, behind an index.
// How a single export is written is the job of api-entry.ts.
import { type DeclarationReflection as Declaration, ReflectionKind as Kind } from "typedoc";
import { fromRoot } from "../code-rules/repository.js";
import { type Context, entryBlocks, headingOf, isErrorClass, linkTo } from "./api-entry.js";
import type { Api } from "./api-model.js";
import { topicOf, topicTitles } from "./api-topics.js";
import { anchorOf, anchorsFor, code, type Page, pageText, prose, table } from "./markdown.js";

const title = "API reference";
const introduction = `Everything that \`@acme/acme\` exports. The examples are excerpts and leave out their imports:
\`import { ParallelMap } from "@acme/acme"\`. See also [commands](commands.md),
[configuration](configuration.md) and [error codes](errors.md).`;

const topicOfEntry = (entry: Declaration): string | undefined =>
  topicOf(fromRoot(entry.sources?.[0]?.fullFileName ?? ""), isErrorClass(entry));

const isValue = ({ kind }: Declaration): boolean =>
  kind === Kind.Class || kind === Kind.Function || kind === Kind.Variable;

/** What users look for first in a topic. */
const leading = ["ParallelMap", "Client", "Future", "LocalCluster", "SLURMCluster", "AcmeError"];

function rank(entry: Declaration): number {
  if (leading.includes(entry.name)) return leading.indexOf(entry.name) - leading.length;
  if (entry.kind === Kind.Function) return 0;
  return isValue(entry) ? 1 : 2;
}

function topicsOf({ project, deprecated }: Api) {
  const entries = (project.children ?? [])
    .filter(({ name }) => !deprecated.has(name))
    .sort((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name, "en"));
  const topics = topicTitles.map((topic) => ({
    topic,
    entries: entries.filter((entry) => topicOfEntry(entry) === topic),
  }));
  return { topics, unsorted: entries.filter((entry) => topicOfEntry(entry) === undefined) };
}

/** For writing links to the API page. @param page - its path from the page that has the links */
export function contextOf(api: Api, page: string): Context {
  const listed = topicsOf(api).topics.flatMap(({ topic, entries }) => [
    { name: "", heading: topic },
    ...entries.map((entry) => ({ name: entry.name, heading: headingOf(entry) })),
  ]);
  const all = anchorsFor(listed.map(({ heading }) => heading));
  const anchors = new Map(listed.map(({ name }, at) => [name, all[at] as string]));
  anchors.delete("");
  return { anchors, page, undescribed: [] };
}

export function apiPage(api: Api): Page {
  const { topics, unsorted } = topicsOf(api);
  const context = contextOf(api, "");
  const links = (entries: readonly Declaration[]) =>
    entries.map((entry) => linkTo(entry.name, context, headingOf(entry))).join(", ");
  const index = topics.map(({ topic, entries }) => [
    `[${topic}](#${anchorOf(topic)})`,
    links(entries.filter((one) => isValue(one) && (!isErrorClass(one) || rank(one) < 0))),
  ]);
  const sections = topics.flatMap(({ topic, entries }) => [
    `## ${topic}`,
    links(entries),
    ...entries.flatMap((entry) => entryBlocks(entry, context)),
  ]);
  const deprecated = [...api.deprecated].map(([name, why]) => [code(name), prose(why)]);
  const text = pageText("the TSDoc comments in packages/*/src", [
    `# ${title}`,
    introduction,
    table(["Topic", "Classes and functions"], index),
    ...sections,
    "## Deprecated exports",
    table(["Name", "Note"], deprecated),
  ]);
  const found = new Set((api.project.children ?? []).map(({ name }) => name));
  const lost = api.names.filter((name) => !found.has(name) && !api.deprecated.has(name));
  const problems = [
    ...context.undescribed.map((name) => `${name} has no description`),
    ...unsorted.map(({ name }) => `${name} has no topic in e2e/src/reference/api-topics.ts`),
    ...lost.map((name) => `${name} is exported but @internal: mark it as deprecated in the index`),
  ];
  return { text, problems };
}
