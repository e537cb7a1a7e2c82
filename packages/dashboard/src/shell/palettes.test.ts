// Colours stay distinguishable with each kind of colour blindness, and text contrasts with its
// background.
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { palettes } from "./palettes.js";

const css = readFileSync(new URL("../page.css", import.meta.url), "utf8");
const [light = "", dark = ""] = css.split("prefers-color-scheme: dark");
type Matrix = readonly (readonly number[])[];

const tonesIn = (text: string): Record<string, string> =>
  Object.fromEntries(
    Array.from(text.matchAll(/--([a-z]+): (#[0-9a-f]{6})/g), ([, a, b]) => [a, b]),
  );
const schemes = [
  { name: "light", tones: tonesIn(light), functions: palettes.light },
  { name: "dark", tones: { ...tonesIn(light), ...tonesIn(dark) }, functions: palettes.dark },
];

const linear = (colour: string) =>
  [1, 3, 5].map((at) => {
    const part = Number.parseInt(colour.slice(at, at + 2), 16) / 255;
    return part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4;
  });
const times = (matrix: Matrix, vector: readonly number[]) =>
  matrix.map((row) => row.reduce((sum, factor, i) => sum + factor * (vector[i] ?? 0), 0));

/** Whole lack of one kind of cones, after Machado, Oliveira and Fernandes (2009). */
const sights = {
  all: [
    [1, 0, 0],
    [0, 1, 0],
    [0, 0, 1],
  ],
  protanopia: [
    [0.152286, 1.052583, -0.204868],
    [0.114503, 0.786281, 0.099216],
    [-0.003882, -0.048116, 1.051998],
  ],
  deuteranopia: [
    [0.367322, 0.860646, -0.227968],
    [0.280085, 0.672501, 0.047413],
    [-0.01182, 0.04294, 0.968881],
  ],
  tritanopia: [
    [1.255528, -0.076749, -0.178779],
    [-0.078411, 0.930809, 0.147602],
    [0.004733, 0.691367, 0.3039],
  ],
};

/** Oklab, where distances are as large as they look. */
function seen(colour: string, sight: Matrix) {
  const rgb = times(sight, linear(colour)).map((part) => Math.min(1, Math.max(0, part)));
  const cones = times(
    [
      [0.4122214708, 0.5363325363, 0.0514459929],
      [0.2119034982, 0.6806995451, 0.1073969566],
      [0.0883024619, 0.2817188376, 0.6299787005],
    ],
    rgb,
  ).map(Math.cbrt);
  return times(
    [
      [0.2104542553, 0.793617785, -0.0040720468],
      [1.9779984951, -2.428592205, 0.4505937099],
      [0.0259040371, 0.7827717662, -0.808675766],
    ],
    cones,
  );
}

function nearest(colours: readonly string[]) {
  let least = Number.POSITIVE_INFINITY;
  for (const sight of Object.values(sights)) {
    for (const [i, a] of colours.entries()) {
      for (const b of colours.slice(i + 1)) {
        const [from, to] = [seen(a, sight), seen(b, sight)];
        least = Math.min(least, Math.hypot(...from.map((part, k) => part - (to[k] ?? 0))));
      }
    }
  }
  return least;
}

function contrast(a = "", b = "") {
  const brightness = (colour: string) =>
    0.05 + (times([[0.2126, 0.7152, 0.0722]], linear(colour))[0] ?? 0);
  const ratio = brightness(a) / brightness(b);
  return Math.max(ratio, 1 / ratio);
}

it.each(schemes)("colours suit colour-blind users: $name", ({ tones, functions }) => {
  // What differs by 0.02 is seen side by side; this much is told from memory.
  const { done = "", running = "", failed = "" } = tones;
  expect(nearest([...functions, failed])).toBeGreaterThan(0.07);
  expect(nearest([done, running, failed])).toBeGreaterThan(0.1);
});

it.each(schemes)("text and marks have enough contrast: $name", ({ tones }) => {
  for (const ground of [tones.panel, tones.ground, tones.hover]) {
    for (const name of ["text", "soft", "link", "failed", "warn"]) {
      expect([name, contrast(tones[name], ground) >= 4.5]).toEqual([name, true]);
    }
  }
  for (const name of ["done", "running", "waiting", "focus", "transfer", "disk", "convert"]) {
    expect([name, contrast(tones[name], tones.panel) >= 3]).toEqual([name, true]);
  }
});
