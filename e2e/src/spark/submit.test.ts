// A program that knows no cluster, handed to spark-submit: two executors on this machine.
import { beforeEach, it } from "vitest";
import { runsUnderSubmit } from "./contract.js";
import { localPlace, needSpark, sparkMs } from "./place.js";

beforeEach(needSpark);

it("runs programs of spark-submit", { timeout: 2 * sparkMs }, () => runsUnderSubmit(localPlace));
