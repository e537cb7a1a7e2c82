// Shows log lines, latest first and in local time, with filters for text and level.
import type { Notice } from "@acme/protocol/dashboard";
import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { clock, count, severities, toSeverity } from "../shell/formats.js";
import { SearchField, WorkerLink } from "../shell/parts.js";

const pageSize = 500;
type Rank = (typeof severities)[number];

/** @param props.aroundMs - the time to scroll to and highlight */
export function LogLines(props: { of: readonly Notice[]; aroundMs?: number | undefined }) {
  const [text, setText] = useState("");
  const [minLevel, setMinLevel] = useState<Rank>("debug");
  const searchText = text.trim().toLowerCase();
  const matchingLines = props.of.filter(
    (line) =>
      severities.indexOf(toSeverity(line.level)) >= severities.indexOf(minLevel) &&
      line.text.toLowerCase().includes(searchText),
  );
  return (
    <>
      <div class="tools">
        <SearchField what="this log" text={text} onChange={setText} />
        <select
          aria-label="Level"
          value={minLevel}
          onChange={({ currentTarget }) => setMinLevel(currentTarget.value as Rank)}
        >
          <option value="debug">All levels</option>
          <option value="info">Info and above</option>
          <option value="warn">Warnings and errors</option>
          <option value="error">Errors</option>
        </select>
        <span class="soft">
          {matchingLines.length === props.of.length
            ? count(matchingLines.length, "line")
            : `${matchingLines.length} of ${count(props.of.length, "line")}`}
        </span>
      </div>
      <Lines of={matchingLines.slice(0, pageSize)} aroundMs={props.aroundMs} />
      {matchingLines.length > pageSize ? (
        <p class="soft">Older lines are hidden: use the search to find them.</p>
      ) : null}
    </>
  );
}

/** Turns worker addresses into links. */
const withLinks = (text: string): ComponentChildren[] =>
  text
    .split(/(?<=\bworker )([a-z]+:\/\/[^\s,;)]+)/)
    .map((part, i) => (i % 2 === 1 ? <WorkerLink key={part} address={part} /> : part));

function Lines({ of: lines, aroundMs }: { of: readonly Notice[]; aroundMs: number | undefined }) {
  const highlightRef = useRef<HTMLLIElement>(null);
  useEffect(() => highlightRef.current?.scrollIntoView({ block: "center" }), [aroundMs]);
  if (lines.length === 0) return <p class="soft">No matching lines.</p>;
  // Find the last line written before `aroundMs`.
  const highlightIndex =
    aroundMs === undefined ? -1 : lines.findIndex(({ atMs }) => atMs <= aroundMs);
  return (
    <ol class="log">
      {lines.map(({ atMs, level, text }, i) => (
        <li
          key={`${lines.length - i}`}
          ref={i === highlightIndex ? highlightRef : null}
          class={`${toSeverity(level)} ${i === highlightIndex ? "near" : ""}`}
        >
          <time title={atMs > 0 ? new Date(atMs).toString() : ""}>
            {atMs > 0 ? clock(atMs) : ""}
          </time>
          <b>{toSeverity(level) === "info" ? "" : toSeverity(level)}</b>
          <span>{withLinks(text)}</span>
        </li>
      ))}
    </ol>
  );
}
