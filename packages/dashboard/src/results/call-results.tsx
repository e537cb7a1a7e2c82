// Everything that one call returned, for its drawer: single values, arrays and frames. What the report cannot show
// whole has its type, its shape and the line of code that reads it.
import type { ReturnedField } from "@acme/protocol/dashboard";
import { useMemo } from "preact/hooks";
import { number } from "../shell/formats.js";
import { Group, groupPreviews } from "./charts/arrays.js";
import { CallFrame } from "./frames.js";
import type { Run } from "./run.js";
import { Pairs } from "./summary.js";

export function CallResults({ run, row }: { run: Run; row: number }) {
  const call = run.callAt(row);
  const { returned, otherFields, previews } = run.page;
  const groups = useMemo(
    () => groupPreviews(previews.filter((one) => one.call === call)),
    [previews, call],
  );
  const fields = returned[call] ?? [];
  const byName = new Map(fields.map((field) => [field.name, field]));
  const frames = run.page.frames.filter(({ calls }) => call in calls);
  const shownNames = new Set(
    [...frames, ...groups.flatMap(([, group]) => group)].map(({ name }) => name),
  );
  const pairs = [
    ...run.columns
      .filter(
        ({ name, role, values }) => role === "result" && values[row] !== null && !byName.has(name),
      )
      .map(({ name, values }) => [name, String(values[row])] as const),
    ...fields.flatMap(({ name, type, text = "" }) => (type ? [] : [[name, text] as const])),
  ];
  const others = fields.filter(({ name, type }) => type && !shownNames.has(name));
  const isDone = run.column("status").values[row] === "done";
  const unread =
    isDone && !(call in returned) ? otherFields.filter((name) => !shownNames.has(name)) : [];
  const isEmpty = isDone && pairs.length + shownNames.size + others.length + unread.length === 0;
  return (
    <div class="returned">
      {pairs.length > 0 || isEmpty ? <h3>Results</h3> : null}
      {isEmpty ? <p class="soft">It returned nothing.</p> : <Pairs of={pairs} />}
      {frames.map((frame) => {
        const field = byName.get(frame.name);
        const isWhole = !frame.calls[call]?.isCut && !frame.columns.some((one) => one.isUnread);
        return (
          <section key={frame.name}>
            <h3>
              {frame.name} {field && `(${kindText(field)})`}
            </h3>
            <CallFrame run={run} row={row} frame={frame} />
            {isWhole ? null : <ReadLine run={run} row={row} access={field?.access ?? ""} />}
          </section>
        );
      })}
      {groups.map(([key, group]) => (
        <Group key={key} run={run} previews={group} />
      ))}
      <OtherFields run={run} row={row} fields={others} />
      {unread.length > 0 && (
        <>
          <h3>Not shown</h3>
          <p class="soft">
            The report has no room for the rest of this call's result. Calls of this run returned{" "}
            {unread.join(", ")}.
          </p>
          <ReadLine run={run} row={row} access="" />
        </>
      )}
    </div>
  );
}

function OtherFields({
  run,
  row,
  fields,
}: {
  run: Run;
  row: number;
  fields: readonly ReturnedField[];
}) {
  if (fields.length === 0) return null;
  return (
    <>
      <h3>Other results, and how to read them</h3>
      <dl class="pairs others">
        {fields.map((field) => (
          <div key={field.name}>
            <dt>{field.name}</dt>
            <dd>
              <span class="soft">
                {kindText(field)}
                {field.text && ":"}
              </span>{" "}
              {field.text}
            </dd>
            <dd>
              <ReadLine run={run} row={row} access={field.access} />
            </dd>
          </div>
        ))}
      </dl>
    </>
  );
}

function kindText({ type, shape = [] }: ReturnedField): string {
  const sizes = shape.map(number).join(" × ");
  return shape.length === 0 ? `${type}` : `${type}, ${shape.length === 1 ? "length " : ""}${sizes}`;
}

/** A line that works without any other. A click selects it. */
function ReadLine({ run, row, access }: { run: Run; row: number; access: string }) {
  const { language, args } = run.page.reader;
  const position = run.detail("position")?.values[row];
  return (
    <code class="read-line" title={language === "python" ? "Python" : "JavaScript"}>
      {language === "python"
        ? `import acme_js; acme_js.open_run(${args}).results[${position}]${access}`
        : `(await (await (await import("@acme/acme")).readResults(${args})).value(${run.callAt(row)}))${access}`}
    </code>
  );
}
