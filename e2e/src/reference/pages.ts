// All generated pages of the reference, by their path. Writes nothing, so that the command and the
// test of whether they are up to date share it.

import type { DeclarationReflection } from "typedoc";
import { fromRoot } from "../code-rules/repository.js";
import type { Api } from "./api-model.js";
import { apiPage, contextOf } from "./api-page.js";
import { commandsPage } from "./commands-page.js";
import { configurationPage } from "./configuration-page.js";
import { errorsPage } from "./errors-page.js";
import { mapOptionsPage, pythonKeywords } from "./map-options-page.js";
import type { Page } from "./markdown.js";
import { productSources } from "./product-source.js";

export async function referencePages(api: Api): Promise<ReadonlyMap<string, Page>> {
  const commands = await commandsPage();
  const sources = productSources();
  const context = contextOf(api, "api.md");
  const isExported = (name: string, path: string) => {
    const entry = api.project.getChildByName([name]) as DeclarationReflection | undefined;
    return entry?.sources?.some(({ fullFileName }) => fromRoot(fullFileName) === path) ?? false;
  };
  return new Map([
    ["docs/reference/api.md", apiPage(api)],
    ["docs/reference/commands.md", commands],
    ["docs/reference/configuration.md", configurationPage(sources, api, context)],
    ["docs/reference/errors.md", errorsPage(sources, context, isExported)],
    ["docs/reference/map-options.md", mapOptionsPage()],
    ["python/src/acme_js/_keywords.py", pythonKeywords()],
  ]);
}
