// All generated pages of the reference, by their path. Writes nothing, so that the command and the
// test of whether they are up to date share it.

import type { DeclarationReflection } from "typedoc";
import { listPaths, readSource } from "../code-rules/repository.js";
import type { Api } from "./api-model.js";
import { apiPages, contextOf, sourceOf } from "./api-pages.js";
import { errorCodesPath, mapOptionsPath } from "./api-topics.js";
import { commandsPage } from "./commands-page.js";
import { configurationPage } from "./configuration-page.js";
import { errorsPage } from "./errors-page.js";
import { mapOptionsPage, pythonKeywords } from "./map-options-page.js";
import { generatedMark, type Page } from "./markdown.js";
import { productSources } from "./product-source.js";
import { readPythonApi } from "./python-model.js";
import { pythonPage } from "./python-page.js";

export async function referencePages(api: Api): Promise<ReadonlyMap<string, Page>> {
  const commands = await commandsPage();
  const sources = productSources();
  const configuration = "docs/reference/configuration.md";
  const exported = (name: string, path: string) => {
    const entry = api.project.getChildByName([name]) as DeclarationReflection | undefined;
    return entry !== undefined && sourceOf(entry) === path ? entry : undefined;
  };
  return new Map([
    ...apiPages(api),
    ["docs/reference/commands.md", commands],
    [configuration, configurationPage(sources, api, contextOf(api, configuration))],
    [errorCodesPath, errorsPage(sources, contextOf(api, errorCodesPath), exported)],
    [mapOptionsPath, mapOptionsPage(api)],
    ["docs/reference/python-api.md", pythonPage(readPythonApi())],
    ["python/src/acme_js/_keywords.py", pythonKeywords()],
  ]);
}

/** The files that were generated once but are not among `pages`, such as that of a renamed topic. */
export const obsoletePages = (pages: ReadonlyMap<string, Page>): string[] =>
  listPaths("docs/reference").filter(
    (path) => !pages.has(path) && readSource(path).text.startsWith(generatedMark),
  );
