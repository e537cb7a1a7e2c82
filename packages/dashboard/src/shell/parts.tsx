// Small components shared by all views. They always render user-supplied content as text.
import type { Notice } from "@acme/protocol/dashboard";
import type { ComponentChildren, JSX, RefObject } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import type { QueryState } from "./asking.js";
import { useColours } from "./colours.js";
import { clock, count, taskName, toSeverity } from "./formats.js";
import { linkTo } from "./views.js";

/** The semantic colours, which are defined in page.css. */
export type Tone = "done" | "running" | "waiting" | "failed" | "warn" | "soft";

/** A titled section of a view. `aside` holds figures or controls to the right of the title. */
export function Panel(props: {
  title: string;
  aside?: ComponentChildren;
  children: ComponentChildren;
  class?: string;
}) {
  return (
    <section class={`panel ${props.class ?? ""}`}>
      <header>
        <h2>{props.title}</h2>
        {props.aside === undefined ? null : <div class="aside">{props.aside}</div>}
      </header>
      {props.children}
    </section>
  );
}

/** Renders a response, or a loading or error message while there is none. */
export function QueryResult<T>(props: {
  of: QueryState<T>;
  children: (answer: T) => ComponentChildren;
}) {
  const { answer, error, isFinal } = props.of;
  if (answer !== undefined) return <>{props.children(answer)}</>;
  if (error !== undefined) return <p class={isFinal ? "soft" : "failed"}>{error}</p>;
  return <p class="soft">Loading…</p>;
}

/** A stacked progress bar. `label` is its text for screen readers. */
export function Meter(props: {
  label: string;
  parts: readonly (readonly [share: number, tone: Tone])[];
}) {
  return (
    <span class="meter" role="img" aria-label={props.label}>
      {props.parts.map(([share, tone]) => (
        <i key={tone} class={tone} style={{ width: `${100 * Math.min(1, Math.max(0, share))}%` }} />
      ))}
    </span>
  );
}

/** A list of labelled values. */
export function DetailList(props: {
  of: readonly (readonly [name: string, value: ComponentChildren])[];
}) {
  return (
    <dl class="facts">
      {props.of.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** A function's name with its colour. */
export function FunctionName({ name }: { name: string }) {
  const { ofFunction } = useColours();
  return (
    <span class="function" title={name}>
      <i style={{ background: ofFunction(name) }} />
      {name}
    </span>
  );
}

export const TaskLink = ({ taskKey }: { taskKey: string }) => (
  <a class="key" href={linkTo("task", { key: taskKey })} title={taskKey}>
    {taskName(taskKey)}
  </a>
);

export const WorkerLink = ({ address, name = address }: { address: string; name?: string }) => (
  <a class="key" href={linkTo("worker", { address })} title={address}>
    {name}
  </a>
);

/** Shows "and N more" below a truncated list. */
export const MoreItems = ({ shown, of, noun }: { shown: number; of: number; noun: string }) =>
  of > shown ? <p class="soft">and {count(of - shown, `more ${noun}`)}</p> : null;

const severityTones = { error: "failed", warn: "warn", info: "", debug: "" } as const;

/** Shows log lines in the given order. */
export const Notices = ({ of }: { of: readonly Notice[] }) => (
  <ol class="notices">
    {of.map(({ atMs, level, text }) => (
      <li key={`${atMs} ${text}`}>
        <time>{clock(atMs)}</time> <span class={severityTones[toSeverity(level)]}>{text}</span>
      </li>
    ))}
  </ol>
);

/** A search box. `what` completes the placeholder, and `label` overrides it for screen readers. */
export const SearchField = (props: {
  what: string;
  label?: string;
  text: string;
  onChange: (text: string) => void;
}) => (
  <input
    type="search"
    placeholder={`Search ${props.what} …`}
    aria-label={`Search ${props.label ?? props.what}`}
    value={props.text}
    onInput={({ currentTarget }) => props.onChange(currentTarget.value)}
  />
);

/** Preformatted text, such as a stack trace. */
export const Preformatted = ({ text }: { text: string }): JSX.Element => <pre>{text}</pre>;

/** Tracks an element's width in pixels. Returns 0 until the element is mounted. */
export function useWidth(ref: RefObject<HTMLElement | null>): number {
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const element = ref.current as HTMLElement;
    const observer = new ResizeObserver(() => setWidth(element.clientWidth));
    observer.observe(element);
    return () => observer.disconnect();
  }, [ref]);
  return width;
}
