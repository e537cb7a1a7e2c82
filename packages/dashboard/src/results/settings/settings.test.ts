// Which end of a result counts as the best is read from its name only where that is beyond doubt.
import { expect, test } from "vitest";
import { betterEndOf } from "./settings.js";

test.each([
  ["lowest", ["loss", "val_loss", "trainLoss", "RMSE", "mean_squared_error", "test/error"]],
  ["highest", ["score", "test_scores", "Accuracy", "val_acc", "f1_score", "roc_auc"]],
  [undefined, ["neg_log_loss", "brier_score", "loss_reduction", "z_score", "-loss", "result_0"]],
])("the better end is %s for %j", (end, names) => {
  expect(names.map(betterEndOf)).toEqual(names.map(() => end));
});
