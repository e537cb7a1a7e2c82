// Reads the public API with TypeDoc, which resolves re-exports, inheritance, types and TSDoc.
// TypeDoc needs the JavaScript compiler API that TypeScript 7 no longer has, so .pnpmfile.cjs
// gives it a TypeScript 6 of its own. That one only reads the source and checks nothing.
import { join } from "node:path";
import {
  Application,
  type ProjectReflection,
  ReflectionKind,
  TSConfigReader,
  TypeScript as ts,
} from "typedoc";
import { readSource, repositoryRoot } from "../code-rules/repository.js";

const entry = "packages/acme/src/index.ts";
/** The entry, and the index that it re-exports whole. */
const indexes = [entry, "packages/client/src/index.ts"];

export interface Api {
  readonly project: ProjectReflection;
  /** Every name that the indexes list. */
  readonly names: readonly string[];
}

/** @throws Error if TypeDoc cannot read the source; it prints why */
export async function readApi(): Promise<Api> {
  const options = {
    entryPoints: [join(repositoryRoot, entry)],
    tsconfig: join(repositoryRoot, "e2e/src/reference/tsconfig.typedoc.json"),
    skipErrorChecking: true,
    excludeInternal: true,
    excludePrivate: true,
    excludeProtected: true,
    excludeExternals: true,
    disableGit: true,
    sourceLinkTemplate: "{path}",
    readme: "none",
    sort: ["source-order" as const],
    logLevel: "Error" as const,
  };
  const application = await Application.bootstrap(options, [new TSConfigReader()]);
  const project = await application.convert();
  if (project === undefined) throw new Error(`TypeDoc cannot read ${entry}`);
  // TypeDoc leaves the dots out when it prints the type of a function.
  for (const parameter of project.getReflectionsByKind(ReflectionKind.Parameter)) {
    if (parameter.flags.isRest) parameter.name = `...${parameter.name}`;
  }
  return { project, names: indexes.flatMap(namesIn) };
}

function namesIn(index: string): string[] {
  const file = ts.createSourceFile(index, readSource(index).text, ts.ScriptTarget.Latest, true);
  const listed = file.statements
    .filter(ts.isExportDeclaration)
    .flatMap(({ exportClause: clause }) =>
      clause !== undefined && ts.isNamedExports(clause) ? [...clause.elements] : [],
    );
  return listed.map(({ name }) => name.text);
}
