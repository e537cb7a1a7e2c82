// How views are told what they show: each asks with `useAnswer`, which asks again and again as long as
// the view is there. Who asks the same shares one request; a page that nobody looks at asks rarely.
import { createContext } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";
import type { Answers, Source } from "../source.js";
import { isKnownFunction, learnFunctions } from "./colours.js";

export interface Asked<T> {
  /** The latest; it stays while the scheduler does not answer. */
  readonly answer?: T;
  /** Why there is no newer answer; undefined: the last question was answered. */
  readonly trouble?: string;
  /** Since when there is none, by the clock of this browser. */
  readonly troubleSinceMs?: number;
  /** The scheduler has shut down in good order, so a lack of answers is no fault. */
  readonly isFinal?: boolean;
}

type Listener = (asked: Asked<never>) => void;

interface Question {
  asked: Asked<never>;
  readonly listeners: Set<Listener>;
  readonly stop: () => void;
}

/** What is asked again and again, under a name: who asks by the same name shares the answers. */
export interface Repeated<T> {
  readonly name: string;
  readonly ask: (source: Source) => Promise<T>;
  /** Until it is asked again, once this answer is there: a slow scheduler is asked more rarely. */
  readonly pauseMs: (answer: T) => number;
}

/** Asks a source repeatedly, once for all who want to know the same. */
export class Inquirer {
  readonly source: Source;
  readonly #questions = new Map<string, Question>();

  constructor(source: Source) {
    this.source = source;
  }

  /** @returns a function that ends it */
  watch<T>(repeated: Repeated<T>, listener: (asked: Asked<T>) => void): () => void {
    const { source } = this;
    const { name } = repeated;
    let question = this.#questions.get(name);
    if (question === undefined) {
      const tell = (asked: Asked<T>) => {
        question = this.#questions.get(name);
        if (question === undefined) return;
        question.asked = asked as Asked<never>;
        for (const each of question.listeners) each(question.asked);
      };
      const stop = repeat(source, repeated, tell);
      question = { asked: {}, listeners: new Set(), stop };
      this.#questions.set(name, question);
    }
    const { asked, listeners, stop } = question;
    listeners.add(listener as Listener);
    listener(asked as Asked<T>);
    return () => {
      listeners.delete(listener as Listener);
      if (listeners.size > 0) return;
      stop();
      this.#questions.delete(name);
    };
  }
}

/** While nobody looks at the page, but its title may be seen. */
const hiddenFactor = 5;
const troublePauseMs = 1000;

function repeat<T>(
  source: Source,
  { ask, pauseMs }: Repeated<T>,
  tell: (asked: Asked<T>) => void,
): () => void {
  let asked: Asked<T> = {};
  let timer: ReturnType<typeof setTimeout> | undefined;
  let isOver = false;
  const turn = async (): Promise<void> => {
    timer = undefined;
    const isFinal = source.ended?.aborted === true;
    let nextMs = troublePauseMs;
    try {
      const answer = await ask(source);
      asked = { answer };
      nextMs = pauseMs(answer);
    } catch (error) {
      const { troubleSinceMs = Date.now(), ...before } = asked;
      asked = { ...before, trouble: (error as Error).message, troubleSinceMs };
    }
    if (isOver) return;
    // The scheduler has ended during the request, whose outcome is out of date.
    if (!isFinal && source.ended?.aborted) return turn();
    tell({ ...asked, isFinal });
    // What is recorded does not change.
    if (source.isRecorded || isFinal) return;
    timer = setTimeout(turn, nextMs * (document.hidden ? hiddenFactor : 1));
  };
  const askNow = () => {
    if (timer === undefined) return;
    clearTimeout(timer);
    void turn();
  };
  const seen = () => document.hidden || askNow();
  source.ended?.addEventListener("abort", askNow);
  document.addEventListener("visibilitychange", seen);
  void turn();
  return () => {
    isOver = true;
    clearTimeout(timer);
    source.ended?.removeEventListener("abort", askNow);
    document.removeEventListener("visibilitychange", seen);
  };
}

export const InquirerContext = createContext<Inquirer | null>(null);

export function useInquirer(): Inquirer {
  const inquirer = useContext(InquirerContext);
  if (inquirer === null) throw new Error("a view outside of the page");
  return inquirer;
}

/** For what is more than one question; others use {@link useAnswer}. The name says all that `ask` asks. */
export function useRepeated<T>(repeated: Repeated<T>): Asked<T> {
  const { name } = repeated;
  const inquirer = useInquirer();
  const [told, setTold] = useState<{ name: string; asked: Asked<T> }>({ name, asked: {} });
  // The name stands for the question.
  useEffect(() => inquirer.watch(repeated, (asked) => setTold({ name, asked })), [inquirer, name]);
  // An answer to the question before is none to this one.
  return told.name === name ? told.asked : {};
}

/**
 * Asks now and every `everyMs` after an answer; a report is asked once.
 *
 * @example
 * const asked = useAnswer("task.json", { key });
 * return <Answer of={asked}>{(task) => <p>{task.why}</p>}</Answer>;
 */
export function useAnswer<P extends keyof Answers>(
  path: P,
  query: Readonly<Record<string, string>> = {},
  everyMs = 1000,
): Asked<Answers[P]> {
  const name = `${path} ${JSON.stringify(query)} ${everyMs}`;
  return useRepeated({
    name,
    ask: (source) => source.ask(path, query),
    pauseMs: () => everyMs,
  });
}

/** Functions that have no colour by `patienceMs` are asked for, once for all that are shown. */
export function useFunctionColours(shown: readonly string[] = [], patienceMs = 0): void {
  const { source } = useInquirer();
  const isNew = shown.some((name) => !isKnownFunction(name));
  useEffect(() => {
    if (!isNew) return;
    const timer = setTimeout(async () => {
      const told = await source.ask("timeline.json", { most: "0" }).catch(() => null);
      if (told !== null) learnFunctions(told.functions);
    }, patienceMs);
    return () => clearTimeout(timer);
  }, [source, isNew, patienceMs]);
}
