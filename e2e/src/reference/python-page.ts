// docs/reference/python-api.md: the public names of the Python package, by topic, behind an index.
import { anchorOf, code, fenced, type Page, pageText, table } from "./markdown.js";
import { type Anchors, docstringBlocks, inlineText, nameLink } from "./python-docstring.js";
import type { PythonEntry as Entry, PythonModule } from "./python-model.js";

const introduction = `The public names of the Python package, which are in \`acme_js\` unless their
heading names a module. \`help()\` shows the same text. To get started, read
[Notebooks and Python scripts](../guide/notebooks.md).
[The Python package](python-front.md) has the options and rules.`;

/** The topics of `acme_js`, with their guide and the modules that define their names. */
const topicsOfMain = [
  ["Maps", "notebooks", ["acme_js._map", "acme_js._arguments"]],
  ["Runs and results", "results", ["acme_js._run", "acme_js._report"]],
  ["Pools and futures", "executor", ["acme_js._pool", "acme_js._executor"]],
  ["Workers for several maps", "batch-systems", ["acme_js._clusters"]],
  ["Errors", "troubleshooting", ["acme_js._errors", "acme_js._node"]],
  ["JavaScript functions as Dask tasks", "dask", ["acme_js"]],
] as const;

const guideOfModule: Readonly<Record<string, string>> = {
  "acme_js.joblib": "from-joblib",
  acme_dask: "dask",
  acme_abcpy: "backends",
};

const seeGuide = (name: string): string => `See also [the guide](../guide/${name}.md).`;

interface Topic {
  readonly title: string;
  readonly doc: string;
  readonly entries: readonly Entry[];
}

function topicsOf({ name, doc, entries }: PythonModule): Topic[] {
  const page = guideOfModule[name];
  // The rest of a module's docstring is an introduction, which its guide has too.
  const purpose = `${doc.split("\n\n")[0]} ${seeGuide(page ?? "")}`;
  if (name !== "acme_js")
    return [{ title: name, doc: page === undefined ? doc : purpose, entries }];
  const definedIn = (module: string) =>
    entries.filter((entry) => entry.module === module).sort((a, b) => a.line - b.line);
  return topicsOfMain.map(([title, guide, modules]) => ({
    title,
    doc: seeGuide(guide),
    entries: modules.flatMap(definedIn),
  }));
}

/** Whether it extends a class of Dask, joblib or ABCpy. Its methods then implement that library's interface. */
const isAdapter = ({ bases }: Entry): boolean => bases.some((base) => !base.endsWith("Error"));

function membersOf(owner: Entry, kind: Entry["kind"]): Entry[] {
  return owner.members
    .filter((member) => member.kind === kind && !member.name.startsWith("_"))
    .filter(({ doc }) => !isAdapter(owner) || (kind === "variable" && doc !== ""));
}

const methodsOf = (owner: Entry): Entry[] =>
  membersOf(owner, "function").map((one) => ({ ...one, name: `${owner.name}.${one.name}` }));

const headingOf = ({ name, kind }: Entry): string => (kind === "function" ? `${name}()` : name);

const signatureColumns = 88;

function signature(name: string, parameters: readonly string[], result = ""): string {
  const end = result === "" ? ")" : `) -> ${result}`;
  const line = `${name}(${parameters.join(", ")}${end}`;
  const lines = [`${name}(`, ...parameters.map((one) => `    ${one},`), end];
  return fenced("python", line.length <= signatureColumns ? line : lines.join("\n"));
}

function declarationOf(entry: Entry, anchors: Anchors): string {
  const { kind, name, type, parameters, bases, doc, members } = entry;
  if (kind === "variable") return fenced("python", `${name}: ${type}`);
  if (kind === "function") return signature(name, parameters, type);
  // Users call only those constructors whose parameters are described, here or by the other library.
  const isCalled = isAdapter(entry) || /^Parameters$/m.test(doc);
  const init = members.find((member) => member.name === "__init__");
  if (isCalled && init !== undefined) return signature(name, init.parameters);
  const links = bases.map((base) => nameLink(base, anchors));
  return bases.length === 0 ? "" : `Extends ${links.join(", ")}.`;
}

function entryBlocks(entry: Entry, level: string, anchors: Anchors): string[] {
  const attributes = membersOf(entry, "variable").map(({ name, type, doc }) => [
    nameLink(type, anchors, `${name}: ${type}`),
    inlineText(doc, anchors),
  ]);
  return [
    `${level} ${code(headingOf(entry))}`,
    declarationOf(entry, anchors),
    ...docstringBlocks(entry.doc, anchors),
    table(["Attribute", "Description"], attributes),
    ...methodsOf(entry).flatMap((method) => entryBlocks(method, `${level}#`, anchors)),
  ];
}

export function pythonPage(modules: readonly PythonModule[]): Page {
  const topics = modules.flatMap(topicsOf);
  const listed = topics.flatMap(({ entries }) => entries);
  const headed = listed.flatMap((entry) => [entry, ...methodsOf(entry)]);
  const anchors = new Map(headed.map(({ name }) => [name, anchorOf(name)]));
  const index = topics.map(({ title, entries }) => [
    `[${title}](#${anchorOf(title)})`,
    entries.map((entry) => nameLink(entry.name, anchors, headingOf(entry))).join(", "),
  ]);
  const text = pageText("the docstrings in python/src", [
    "# Python API",
    introduction,
    table(["Topic", "Names"], index),
    ...topics.flatMap(({ title, doc, entries }) => [
      `## ${title}`,
      ...docstringBlocks(doc, anchors),
      ...entries.flatMap((entry) => entryBlocks(entry, "###", anchors)),
    ]),
  ]);
  const shown = [...headed, ...listed.flatMap((entry) => membersOf(entry, "variable"))];
  const unsorted = modules.flatMap(({ entries }) => entries).filter((one) => !listed.includes(one));
  const problems = [
    ...shown
      .filter(({ doc }) => doc === "")
      .map((one) => `${one.module}: ${one.name} has no docstring`),
    ...unsorted.map(({ name }) => `${name} has no topic in e2e/src/reference/python-page.ts`),
  ];
  return { text, problems };
}
