// A grid search of scikit-learn with the joblib backend, beside joblib's own backend.
import { join } from "node:path";
import { gridSearchFigures } from "../joblib-section.js";
import type { Workload } from "../workload.js";

const fits = 100;
const fitSeconds = 0.5;

/** The size of the model. It is found once, so that all systems and repetitions do the same work. */
let trees: number | undefined;

export const gridSearch: Workload = {
  name: "grid-search",
  measures:
    `GridSearchCV with ${fits} fits of gradient boosting, sized to ${fitSeconds} s each, and n_jobs=2, ` +
    "with the start of the workers. " +
    'acme stores the results, and "joblib" is its backend loky, which stores nothing',
  others: ["joblib"],
  environment: "scikit-learn",
  insecure: true,
  async run(repetition) {
    const { checkout, folder, quick } = repetition;
    trees ??= (await repetition.figuresOf(repetition.command("grid-search.py", { fitSeconds })))
      .trees!;
    const command = repetition.command("grid-search.py", { fits: quick ? 10 : fits, trees });
    const env = { PYTHONPATH: join(checkout, "python/src"), ACME_NODE: process.execPath };
    const { search, fit } = await repetition.figuresOf({ ...command, env, cwd: folder });
    return { [gridSearchFigures.search]: search!, [gridSearchFigures.fit]: fit! };
  },
};
