// Writes one export of the API reference from TypeDoc's model: description, signatures, members, examples.
// Not with typedoc-plugin-markdown: it gives the parameters and the result of each method headings of
// their own, and a page with dozens of exports has to be more compact than that.
import {
  type Comment,
  type CommentDisplayPart,
  type DeclarationReflection as Declaration,
  ReflectionKind as Kind,
  type ParameterReflection,
  type ReferenceType,
  type SignatureReflection as Signature,
  type SomeType,
  type TypeParameterReflection,
} from "typedoc";
import { mapOptionTypes, minorTypes } from "./api-topics.js";
import { code, fenced, prose, table } from "./markdown.js";

export interface Context {
  /** The link to each export, relative to the page that is being written. */
  readonly links: ReadonlyMap<string, string>;
  /** The export under which each property is described, by {@link identityOf}. */
  readonly homes: ReadonlyMap<string, string>;
  /** Collects the names that lack a description. */
  readonly undescribed: string[];
}

export const headingOf = ({ name, kind }: Declaration): string =>
  kind === Kind.Function ? `${name}()` : name;

/** Classes that extend `Error`, directly or not. */
export function isErrorClass({ kind, name, extendedTypes = [] }: Declaration): boolean {
  const names = [name, ...extendedTypes.map(String)];
  return kind === Kind.Class && names.some((one) => one.endsWith("Error"));
}

/** An error class with one code and no example. Its row in errors.md says all about it. */
export const isPlainError = (entry: Declaration): boolean =>
  isErrorClass(entry) &&
  entry.children?.find(({ name }) => name === "code")?.type?.type === "literal" &&
  examplesOf(entry.comment).length === 0;

/** An export that is a row of the last table of its page: a minor type, or an alias without members. */
export const isMinor = (entry: Declaration): boolean =>
  minorTypes.has(entry.name) ||
  (entry.kind === Kind.TypeAlias && (entry.children ?? fieldsOf(entry.type)).length === 0);

/** The name with its definition, if that is short; the purpose; and the names of the members. */
export function minorRow(entry: Declaration, context: Context): string[] {
  const summary = summaryOf(entry.comment, context);
  if (summary === "") context.undescribed.push(entry.name);
  const definition = `${entry.type ?? ""}`;
  const isShown = /^.{1,100}$/.test(definition) && !/ extends | in keyof /.test(definition);
  const members = membersOf(entry, context)
    .filter(({ name }) => !statements.has(name))
    .map(({ name, signatures }) => code(signatures ? `${name}()` : name));
  const has = [...members, ...parentsOf(entry, context).map((link) => `those of ${link}`)];
  return [code(isShown ? `${entry.name} = ${definition}` : entry.name), summary, has.join(", ")];
}

/** The same for a property in all types that inherit, pick or extend it. */
export function identityOf({ name, sources }: Declaration): string {
  return `${name} ${sources?.[0]?.fullFileName}:${sources?.[0]?.line}`;
}

export const propertiesOf = (entry: Declaration, context: Pick<Context, "links">): Declaration[] =>
  membersOf(entry, context).filter(({ signatures }) => signatures === undefined);

export function entryBlocks(entry: Declaration, context: Context): string[] {
  const heading = `## ${headingOf(entry)}`;
  if (entry.kind === Kind.Function) return [heading, ...callable(entry, entry.name, context)];
  if (summaryOf(entry.comment, context) === "") context.undescribed.push(entry.name);
  const methods = membersOf(entry, context).filter(({ signatures }) => signatures !== undefined);
  const byHome = new Map<string, Declaration[]>();
  for (const property of propertiesOf(entry, context)) {
    const home = context.homes.get(identityOf(property)) ?? entry.name;
    byHome.set(home, [...(byHome.get(home) ?? []), property]);
  }
  const own = byHome.get(entry.name) ?? [];
  byHome.delete(entry.name);
  const rows = own.flatMap((one) => propertyRows(one, [entry.name], context));
  // A class that only repeats the methods of another is used as that one's example shows.
  const isAlike = methods.length > 0 && methods.every((one) => modelOf(one) !== undefined);
  return [
    heading,
    declarationOf(entry, context),
    ...(isAlike ? [summaryOf(entry.comment, context)] : commentBlocks(entry.comment, context)),
    ...(entry.signatures ?? []).flatMap((one) => signatureBlocks([one], "", context)),
    entry.name in mapOptionTypes
      ? "[Map options](../map-options.md) describes its properties."
      : table(["Property", "Description"], rows),
    ...[...byHome].map(([home, properties]) => sharedProperties(home, properties, context)),
    ...own.flatMap((one) => examplesOf(commentOf(one))),
    ...briefMethods(methods, context),
    ...methods.filter((one) => !isBrief(one)).flatMap((one) => methodBlocks(entry, one, context)),
  ];
}

/** So many names are always spelled out. */
const fewNames = 5;

/** Names the properties that are described under another export, or those that are missing if they are fewer. */
function sharedProperties(home: string, properties: Declaration[], context: Context): string {
  const names = properties.map(({ name }) => name);
  const missing = [...context.homes]
    .filter(([, owner]) => owner === home)
    .map(([identity]) => identity.split(" ")[0] as string)
    .filter((name) => !names.includes(name));
  const list = (some: string[]) => some.map(code).join(", ");
  const link = linkTo(home, context);
  if (names.length <= Math.max(missing.length, fewNames))
    return `It has ${list(names)} of ${link}.`;
  const except = missing.length === 0 ? "" : `, except ${list(missing)}`;
  return `It has the properties of ${link}${except}.`;
}

/** Its own members, and those that it inherits from something that is not exported. */
function membersOf(entry: Declaration, { links }: Pick<Context, "links">): Declaration[] {
  const parents = (entry.extendedTypes ?? []).flatMap((type) =>
    type.type === "reference" && links.has(type.name) ? (type.reflection ?? []) : [],
  ) as Declaration[];
  const ofParents = new Set(parents.flatMap((one) => one.children ?? []).map(({ name }) => name));
  const isError = isErrorClass(entry);
  return (entry.children ?? fieldsOf(entry.type)).filter((member) => {
    const { name, kind, flags } = member;
    // Constructors without a comment are those that only the library calls.
    if (kind === Kind.Constructor) return !isError && commentOf(member) !== undefined;
    if (flags.isInherited && ofParents.has(name)) return false;
    if (isError && (name === "code" || name === "name")) return false;
    return !/^[[_]/.test(name) || statements.has(name);
  });
}

/** The fields of the object literals in a type. */
function fieldsOf(type: SomeType | undefined): Declaration[] {
  if (type?.type === "reflection") return type.declaration.children ?? [];
  if (type?.type === "intersection") return type.types.flatMap(fieldsOf);
  if (type?.type !== "union") return [];
  const objects = type.types.filter((one) => fieldsOf(one).length > 0);
  return objects.length === 1 ? fieldsOf(objects[0]) : [];
}

export const commentOf = (member: Declaration): Comment | undefined =>
  member.comment ?? member.getSignature?.comment ?? member.signatures?.[0]?.comment;

function declarationOf(entry: Declaration, context: Context): string {
  const name = `${entry.name}${typeParameters(entry.typeParameters)}`;
  if (entry.kind === Kind.Variable) return fenced("ts", `const ${name}: ${entry.type}`);
  if (entry.type !== undefined) {
    // A computed type is explained by its comment, and an object by its table.
    const isSpelledOut =
      !/ extends .* \? | in keyof /.test(`${entry.type}`) && fieldsOf(entry.type).length === 0;
    const isUnion = entry.type.type === "union";
    return fenced("ts", `type ${name} = ${isSpelledOut || isUnion ? entry.type : "…"}`);
  }
  const parents = parentsOf(entry, context);
  const literal = entry.children?.find((member) => member.name === "code")?.type;
  const hasCode = isErrorClass(entry) && literal?.type === "literal";
  return [
    parents.length === 0 ? "" : `Extends ${parents.join(", ")}.`,
    hasCode ? `Its code is ${code(String(literal.value))}.` : "",
  ]
    .filter((sentence) => sentence !== "")
    .join(" ");
}

/** False for an internal type, which may have the name of an export. */
const isExported = (type: SomeType): type is ReferenceType =>
  type.type === "reference" && type.reflection !== undefined;

/** Links to the exports that it extends. */
const parentsOf = ({ extendedTypes = [] }: Declaration, context: Context): string[] =>
  extendedTypes.flatMap((type) =>
    isExported(type) && context.links.has(type.name) ? linkTo(type.name, context) : [],
  );

/** Its name with its type, and its description. The described fields of a nested object follow in further rows. */
export function propertyRows(member: Declaration, owners: string[], context: Context): string[][] {
  const path = [...owners, member.name];
  const comment = commentOf(member);
  const text = [summaryOf(comment, context), ...notesOf(comment, context)].join(" ").trim();
  // The fields of a nested object may be explained by the comment of that object.
  if (text === "" && owners.length === 1) context.undescribed.push(path.join("."));
  const type = member.type ?? member.getSignature?.type;
  const name = `${member.flags.isStatic ? "static " : ""}${path.slice(1).join(".")}`;
  const { isOptional } = member.flags;
  const fields = fieldsOf(type).filter((field) => commentOf(field) !== undefined);
  const declared = `${name}${isOptional ? "?" : ""}: ${typeText(type, isOptional)}`;
  return [
    [linkTo(exportIn(type, isOptional), context, declared), text],
    ...fields.flatMap((field) => propertyRows(field, path, context)),
  ];
}

/** Without the default arguments that the compiler adds to `Iterable`. */
function typeText(type: SomeType | undefined, isOptional: boolean): string {
  const text = `${type}`.replaceAll(", any, any>", ">");
  return type?.type === "union" && isOptional
    ? text.replace(/^undefined \| | \| undefined$/, "")
    : text;
}

/** The name in a type that is one name, or a list of one. It may be that of an export. */
const exportIn = (type: SomeType | undefined, isOptional: boolean): string =>
  /^(?:readonly )?(\w+)(?:<.*>|\[\])?$/.exec(typeText(type, isOptional))?.[1] ?? "";

/** What calls each method that programs do not call by name. */
const statements: ReadonlyMap<string, string> = new Map([
  ["[asyncDispose]", "await using"],
  ["[dispose]", "using"],
  ["[asyncIterator]", "for await"],
  ["[iterator]", "for … of"],
]);

/** The class whose method of the same name a comment only refers to, as in "Starts it; see {@link A.start}." */
function modelOf(method: Declaration): string | undefined {
  const [text, link, end] = commentOf(method)?.summary ?? [];
  const [owner, name] = link?.text.trim().split(".") ?? [];
  const onlyRefers = text?.text.endsWith("; see ") && name === method.name && end?.text === ".";
  return onlyRefers ? owner : undefined;
}

const isBrief = (method: Declaration): boolean =>
  statements.has(method.name) || modelOf(method) !== undefined;

/** A sentence each for the methods that need no section of their own. */
function briefMethods(methods: readonly Declaration[], context: Context): string[] {
  const used = methods.flatMap(({ name }) => statements.get(name) ?? []).map(code);
  const models = new Set(methods.flatMap((method) => modelOf(method) ?? []));
  const alike = [...models].map((model) => {
    const names = methods
      .filter((one) => modelOf(one) === model)
      .map(({ name }) => code(`${name}()`));
    return `It has ${names.join(" and ")} like ${linkTo(model, context)}.`;
  });
  return [used.length === 0 ? "" : `It works with ${used.join(" and ")}.`, ...alike];
}

function methodBlocks(owner: Declaration, method: Declaration, context: Context): string[] {
  const isConstructor = method.kind === Kind.Constructor;
  const name = isConstructor
    ? `new ${owner.name}`
    : `${method.flags.isStatic ? "static " : ""}${method.name}`;
  const title = isConstructor ? name : `${owner.name}.${method.name}`;
  return [`### ${code(`${title}()`)}`, ...callable(method, name, context, title)];
}

/** Overloads without a comment of their own stand with the one before them. */
function callable(fn: Declaration, name: string, context: Context, title = name): string[] {
  const groups: Signature[][] = [];
  for (const signature of fn.signatures ?? []) {
    const last = groups.at(-1);
    const text = summaryOf(signature.comment, context);
    if (last && ["", summaryOf(last[0]?.comment, context)].includes(text)) last.push(signature);
    else groups.push([signature]);
  }
  const described = [fn.comment, groups[0]?.[0]?.comment].some(
    (comment) => summaryOf(comment, context) !== "" || comment?.getTag("@returns") !== undefined,
  );
  // The comment of its class describes a constructor.
  if (!described && fn.kind !== Kind.Constructor) context.undescribed.push(title);
  const blocks = joinPlain(groups).flatMap((group) => signatureBlocks(group, name, context));
  return [...commentBlocks(fn.comment, context), ...blocks];
}

/**
 * Joins the overloads that have neither an example nor a tag with the first, whose comment covers the function. Their
 * own sentence says little that their signature does not show.
 */
function joinPlain([first, ...others]: readonly Signature[][]): Signature[][] {
  if (first === undefined) return [];
  const isPlain = ([one]: Signature[]) => (one?.comment?.blockTags ?? []).length === 0;
  return [[...first, ...others.filter(isPlain).flat()], ...others.filter((one) => !isPlain(one))];
}

function signatureBlocks(overloads: Signature[], name: string, context: Context): string[] {
  const [{ comment, parameters = [] }] = overloads as [Signature];
  // The signature has the types, so only a parameter with a description is listed.
  const items = parameters.flatMap((one) => {
    const text = summaryOf(one.comment, context).replace(/\s*\n\s*/g, " ");
    return text === "" ? [] : [`- ${code(parameterName(one))}: ${text}`];
  });
  // The types of this page are further down, so only those of other pages get a link.
  const types = parameters
    .filter(({ type }) => type?.type !== "reference" || isExported(type))
    .map((one) => exportIn(one.type, one.flags.isOptional))
    .filter((type) => context.links.get(type)?.startsWith("#") === false);
  const seeAlso =
    types.length === 0
      ? ""
      : ` See ${[...new Set(types)].map((type) => linkTo(type, context)).join(", ")}.`;
  return [
    fenced("ts", overloads.map((one) => signatureText(one, name)).join("\n")),
    `${summaryOf(comment, context)}${seeAlso}`.trim(),
    items.join("\n"),
    ...notesOf(comment, context),
    ...examplesOf(comment),
  ];
}

function parameterName({ name, flags, defaultValue }: ParameterReflection): string {
  const own = name === "__namedParameters" ? "options" : name;
  return flags.isOptional || defaultValue !== undefined ? `${own}?` : own;
}

const signatureColumns = 100;

function signatureText(signature: Signature, name: string): string {
  const list = (signature.parameters ?? []).map(
    (one) => `${parameterName(one)}: ${typeText(one.type, one.flags.isOptional)}`,
  );
  const start = `${name}${typeParameters(signature.typeParameters)}(`;
  const end = name.startsWith("new ") ? ")" : `): ${signature.type}`;
  const line = `${start}${list.join(", ")}${end}`;
  if (line.length <= signatureColumns || list.length === 0) return line;
  return [start, ...list.map((one) => `  ${one},`), end].join("\n");
}

function typeParameters(list: readonly TypeParameterReflection[] = []): string {
  const texts = list.map(({ name, type }) => (type ? `${name} extends ${type}` : name));
  return texts.length === 0 ? "" : `<${texts.join(", ")}>`;
}

const commentBlocks = (comment: Comment | undefined, context: Context): string[] => [
  summaryOf(comment, context),
  ...notesOf(comment, context),
  ...examplesOf(comment),
];

export const summaryOf = (comment: Comment | undefined, context: Context): string =>
  textOf(comment?.summary ?? [], context);

/** Tags such as `@returns` and `@throws`, a paragraph each. */
function notesOf(comment: Comment | undefined, context: Context): string[] {
  const tags = (comment?.blockTags ?? []).filter(({ tag }) => tag !== "@example");
  return tags.map(({ tag, content }) => {
    const text = textOf(content, context).replace(/`[^`]*`|\b[A-Z]\w+Error\b/g, (word) =>
      context.links.has(word) ? linkTo(word, context) : word,
    );
    return `**${tag.charAt(1).toUpperCase()}${tag.slice(2)}** ${text}`;
  });
}

function examplesOf(comment: Comment | undefined): string[] {
  return (comment?.getTags("@example") ?? []).map(({ content }) => {
    const text = content.map((part) => part.text).join("");
    return text.includes("```") ? text.trim() : fenced("ts", text.trim());
  });
}

function textOf(parts: readonly CommentDisplayPart[], context: Context): string {
  const texts = parts.map(({ kind, text }) => {
    if (kind === "inline-tag") return linkTo(text.trim().replace(/\..*/, ""), context, text.trim());
    return kind === "text" ? prose(text) : text;
  });
  return texts.join("").trim();
}

/** Plain code if the name is no export. */
export function linkTo(name: string, { links }: Context, text = name): string {
  const link = links.get(name);
  return link === undefined ? code(text) : `[${code(text)}](${link})`;
}
