// Finds the mean height of a population from ten people, without a formula: by simulating such people.
//
//   node pmcabc-gaussian.mjs                  on this machine
//   mpirun -np 4 node pmcabc-gaussian.mjs     on three ranks
//   spark-submit --master spark://head:7077 $(acme spark launcher) pmcabc-gaussian.mjs
//                                             on the executors of that Spark; or --master yarn
//
// The result is the same to the last digit.
//
// For this model there is a formula, which tells whether the answer is right.
import { writeFileSync } from "node:fs";
import { openBackend } from "@acme/acme";
import { drawSteps } from "./draw-steps.mjs";
import { pmcAbc, sum } from "./pmc-abc.mjs";
import { judge, truncatedNormal } from "./truncated-normal.mjs";

const heights = [171.2, 158.9, 183.4, 164.7, 176.1, 149.8, 168.3, 190.6, 172.5, 161.0];
const deviation = 15;
const prior = [150, 200];
const meanOf = (numbers) => sum(numbers) / numbers.length;

const model = {
  prior,
  distance(mean, random) {
    const simulated = heights.map(() => random.normal(mean, deviation));
    return Math.abs(meanOf(simulated) - meanOf(heights));
  },
};

const backend = await openBackend({ seed: 1 });
const steps = await pmcAbc(backend, model, { epsilons: [10, 3, 1, 0.3], particles: 2000 });
// A sampler that takes whatever comes has learnt nothing: the test below must tell.
const [blind] = await pmcAbc(backend, model, { epsilons: [Infinity], particles: 2000 });
await backend.close();

const exact = truncatedNormal(meanOf(heights), deviation / Math.sqrt(heights.length), prior);
const isRight = judge("posterior", steps.at(-1), exact);
const isFooled = judge("without looking at the data", blind, exact);
writeFileSync("pmcabc-gaussian.svg", drawSteps(steps, { prior, exact, unit: "mean height in cm" }));
console.log(`${sum(steps.map((step) => step.simulations))} simulations; see pmcabc-gaussian.svg`);
if (!isRight || isFooled) process.exitCode = 1;
