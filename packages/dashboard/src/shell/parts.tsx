// Small components that all views are made of, so that the same thing looks the same everywhere. They
// know no view, and whatever comes from users is text in them.
import type { Notice } from "@acme/protocol/dashboard";
import type { ComponentChildren, JSX, RefObject } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import type { Asked } from "./asking.js";
import { useColours } from "./colours.js";
import { clock, count, rankOf } from "./formats.js";
import { linkTo } from "./views.js";

/** What a colour stands for; page.css has them. */
export type Tone = "done" | "running" | "waiting" | "failed" | "warn" | "soft";

/** A part of a view with a title; `aside` stands at its right: numbers, or what to press. */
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

/** What was asked for, or why it is not there yet. */
export function Answer<T>(props: { of: Asked<T>; children: (answer: T) => ComponentChildren }) {
  const { answer, trouble, isFinal } = props.of;
  if (answer !== undefined) return <>{props.children(answer)}</>;
  if (trouble !== undefined) return <p class={isFinal ? "soft" : "failed"}>{trouble}</p>;
  return <p class="soft">Loading…</p>;
}

/** Shares of a whole beside each other. `label` says the same in words. */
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

/** Names of things with their values. */
export function Facts(props: {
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

/** A function with the colour that it has everywhere. */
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
    {taskKey}
  </a>
);

export const WorkerLink = ({ address, name = address }: { address: string; name?: string }) => (
  <a class="key" href={linkTo("worker", { address })} title={address}>
    {name}
  </a>
);

/** Says how much of a list is not shown; nothing if all is. */
export const LeftOut = ({ shown, of, one }: { shown: number; of: number; one: string }) =>
  of > shown ? <p class="soft">and {count(of - shown, `more ${one}`)}</p> : null;

const toneOfRank = { error: "failed", warn: "warn", info: "", debug: "" } as const;

/** Lines of a log, in the order in which they come. */
export const Notices = ({ of }: { of: readonly Notice[] }) => (
  <ol class="notices">
    {of.map(({ atMs, level, text }) => (
      <li key={`${atMs} ${text}`}>
        <time>{clock(atMs)}</time> <span class={toneOfRank[rankOf(level)]}>{text}</span>
      </li>
    ))}
  </ol>
);

/** A field for words that are looked for. `label`: what it is called, if not by `what`. */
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

/** Text as it was printed, such as an error's stack. */
export const Printed = ({ text }: { text: string }): JSX.Element => <pre>{text}</pre>;

/** Pixels that an element is wide, as it changes; 0 before it is there. */
export function useWidth(ref: RefObject<HTMLElement | null>): number {
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const element = ref.current as HTMLElement;
    const sizes = new ResizeObserver(() => setWidth(element.clientWidth));
    sizes.observe(element);
    return () => sizes.disconnect();
  }, [ref]);
  return width;
}
