// Which lines of a table are taken for totals, units and comments, and which everyday rows are not.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { readInputTable } from "./read-table.js";

const folder = mkdtempSync(join(tmpdir(), "stray-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** Returns the findings about a table whose lines are separated by `|`, as in `4 a total`. */
function findings(lines: string, suffix = ""): string {
  writeFileSync(join(folder, "t.csv"), lines.replaceAll("|", "\n"));
  let text = "";
  const onAmbiguity = (ambiguity: { text: string }) => (text += ambiguity.text);
  readInputTable(join(folder, `t.csv${suffix}`), { texts: true }, { isPython: false, onAmbiguity });
  return [...text.matchAll(/line (\d+) \(.*?\) looks like ([\w ]+)/g)]
    .map(([, line, kind]) => `${line} ${kind}`)
    .join(", ");
}

const table = "id,n,note|a,3,x|b,4,x";

it.each([
  [`${table}|Total,7,`, "4 a total"],
  [`${table}|TOTAL,99,x`, "4 a total"],
  [`${table}|Gesamt:,,`, "4 a total"],
  [`${table}|,7,`, "4 a total"],
  [`${table}|Mean,3.5,|SD,0.7,`, "4 a total, 5 a total"],
  [`${table}|Sum,7,|Source: lab book,,`, "4 a total, 5 a note"],
  [`${table}|Subtotal,7,|c,1,x|d,5,x|Subtotal,6,|Total,13,`, "4 a total, 7 a total, 8 a total"],
  ["id,n|Total,7|a,3|b,4", "2 a total"],
  ["id;n|a;0,5|b;1,25|Summe;1,75", "4 a total"],
  ["id,dose|-,[mg]|a,10|b,20|Total,30", "2 a row of units, 5 a total"],
  ["id,dose|code,mg/kg|a,10|b,20", "2 a row of units"],
  ["id,dose|,-|a,10|b,20", "2 a row of units"],
  ["id,dose|,tablets|1,10|2,20", "2 a row of units"],
  ["id,a,b|Name,Body weight,Height|s,70,180", "2 a row of units"],
  [`${table}|#c,5,x|d,6,x`, "4 a comment"],
  ["id|# first wave|s1|s2", "2 a comment"],
  ["# exported, unchecked|id,age|s1,34", "1 a comment"],
  ["# my subjects|subject|s1", "1 a comment"],
  [`${table}|${table}`, "4 a second header"],
])("finds in %s: %s", (lines, expected) => {
  expect(findings(lines)).toBe(expected);
  expect(findings(lines, "#all-rows")).toBe("");
});

it.each([
  `${table}|mean,9,x`,
  `${table}|c,7,x`,
  `${table}|Total Recall,9,x`,
  `${table}|c,,`,
  "name,age|Ada King,34|Bob Ross,",
  "method,seed|a,1|b,2|mean,3",
  "method,k|min,1|max,3|mean,2",
  "region|left|right|total",
  "tissue,level|grey,1|total,5|grey,2|total,9",
  "name,depth,features|base,None,auto|a,3,0.5",
  "name,features|a,sqrt|b,0.5",
  "id,age|s1,n/a|s2,34",
  "# x,y|1,2",
  "#SampleID,barcode|s1,ACGT|s2,GGTA",
  "colour,n|#ff0000,1|blue,2|green,3",
  "order,n|#1,5|#2,7",
])("finds nothing in %s", (lines) => {
  expect(findings(lines)).toBe("");
});
