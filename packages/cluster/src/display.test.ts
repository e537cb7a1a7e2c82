// What is printed of an object, and the table of a notebook: users' text stays text, and only the table has
// the link with its token.
import { inspect } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { displayAs } from "./display.js";

class Farm {
  readonly name = '<b onclick="x">&';
}

displayAs(Farm, ({ name }) => ({
  name: "Farm",
  summary: name,
  rows: { fields: 12, owner: "<i>" },
  link: "http://127.0.0.1:1/status?token=secret",
}));

it("prints one line in terminals, without the link", () => {
  expect(inspect(new Farm())).toBe('Farm <<b onclick="x">&>');
  expect(inspect({ farms: [new Farm()] })).toBe('{ farms: [ Farm <<b onclick="x">&> ] }');
  expect(JSON.stringify(new Farm())).not.toContain("secret");
});

it("shows a table in Deno's notebooks", () => {
  const display = Reflect.get(new Farm(), Symbol.for("Jupyter.display")) as () => object;
  expect(display.call(new Farm())).toEqual({
    "text/plain": 'Farm <<b onclick="x">&>',
    "text/html":
      '<table><tr><th colspan="2">Farm: &lt;b onclick=&quot;x&quot;&gt;&amp;</th></tr>' +
      "<tr><th>fields</th><td>12</td></tr><tr><th>owner</th><td>&lt;i&gt;</td></tr>" +
      '<tr><th>dashboard</th><td><a href="http://127.0.0.1:1/status?token=secret" target="_blank">open</a>' +
      "</td></tr></table>",
  });
});

it("shows the same table in tslab, once per cell result", () => {
  const shown: string[] = [];
  const display = { html: (text: string) => shown.push(text) };
  Object.assign(globalThis, { __tslab__: { require: () => ({ display }) } });
  onTestFinished(() => void Reflect.deleteProperty(globalThis, "__tslab__"));
  expect(inspect(new Farm())).toMatch(/^Farm /);
  expect(shown).toEqual([expect.stringMatching(/^<table>/)]);
  inspect([new Farm(), new Farm()]);
  expect(shown).toHaveLength(1);
});
