// The frame around all views: navigation, keyboard shortcuts, connection status and the page title.
import type { Status } from "@acme/protocol/dashboard";
import { Component, type ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { type QueryState, useAnswer, useFunctionColours, useQueryClient } from "./asking.js";
import { clock, count, duration, percent } from "./formats.js";
import { endedMap, endLabel } from "./map-end.js";
import { linkTo, parseRoute, type Route, type View } from "./views.js";

/** The delay before requesting function colours. A visible task stream usually supplies them sooner. */
const colourDelayMs = 1500;

/** Renders the page. The first of `views` is the default. */
export function Shell({ views }: { views: readonly View[] }) {
  const queryState = useAnswer("status.json");
  const { main, details, close } = useRoutes(views);
  const [isHelpOpen, setHelpOpen] = useState(false);
  const navViews = views.filter(({ name }) => name !== undefined);
  useShortcuts({
    views: navViews,
    help: () => setHelpOpen((isOpen) => !isOpen),
    close: () => (isHelpOpen ? setHelpOpen(false) : close()),
  });
  useTitle(queryState);
  const timedFunctions = queryState.answer?.functions.filter(
    ({ durationMs }) => durationMs !== null,
  );
  useFunctionColours(
    timedFunctions?.map(({ name }) => name),
    colourDelayMs,
  );
  return (
    <>
      <header class="top">
        <a class="mark" href={linkTo("")}>
          acme
        </a>
        <nav>
          {navViews.map(({ path, name }, i) => (
            <a
              key={path}
              href={linkTo(path)}
              title={`Key ${i + 1}`}
              aria-current={path === main.view.path ? "page" : undefined}
            >
              {name}
            </a>
          ))}
        </nav>
        <ConnectionStatus queryState={queryState} />
        <button type="button" title="Keyboard shortcuts (?)" onClick={() => setHelpOpen(true)}>
          ?
        </button>
      </header>
      <main>
        <ErrorBoundary key={main.view.path}>
          <main.view.Show query={main.query} />
        </ErrorBoundary>
      </main>
      {details === null ? null : (
        <Drawer key={location.hash} close={close}>
          <ErrorBoundary>
            <details.view.Show query={details.query} />
          </ErrorBoundary>
        </Drawer>
      )}
      {isHelpOpen ? <Help views={navViews} close={() => setHelpOpen(false)} /> : null}
    </>
  );
}

/** An error boundary, which keeps the other views usable when one fails to render. */
class ErrorBoundary extends Component<{ children: ComponentChildren }, { error: unknown }> {
  override state = { error: null };

  static override getDerivedStateFromError(error: unknown) {
    return { error };
  }

  override render() {
    const { error } = this.state;
    if (error === null) return this.props.children;
    return (
      <section class="panel">
        <p class="failed">This view failed to render: {String(error)}</p>
        <p>The other views still work. Reload the page to try again.</p>
      </section>
    );
  }
}

interface ActiveView {
  readonly view: View;
  readonly query: URLSearchParams;
  readonly hash: string;
}

/** Tracks the current view and details drawer. Closing the drawer returns to the view that opened it. */
function useRoutes(views: readonly View[]) {
  const resolveView = (route: Route, hash: string): ActiveView => {
    const view = views.find(({ path }) => path === route.path) ?? (views[0] as View);
    return { view, query: route.query, hash };
  };
  const home = () => resolveView({ path: "", query: new URLSearchParams() }, linkTo(""));
  const readRoutes = (previousMain: ActiveView) => {
    const current = resolveView(parseRoute(location.hash), location.hash);
    return current.view.name === undefined
      ? { main: previousMain, details: current }
      : { main: current, details: null };
  };
  const [routes, setRoutes] = useState(() => readRoutes(home()));
  useEffect(() => {
    const onHashChange = () => setRoutes(({ main }) => readRoutes(main));
    addEventListener("hashchange", onHashChange);
    return () => removeEventListener("hashchange", onHashChange);
  }, []);
  const close = () => {
    if (routes.details !== null) location.hash = routes.main.hash || linkTo("");
  };
  return { ...routes, close };
}

interface ShortcutHandlers {
  readonly views: readonly View[];
  readonly help: () => void;
  readonly close: () => void;
}

/** Installs the keyboard shortcuts. Digits select views, unless a form field has the focus. */
function useShortcuts({ views, help, close }: ShortcutHandlers): void {
  // Register before painting, so that Escape works as soon as a drawer is visible.
  useLayoutEffect(() => {
    const onKeyDown = (event: KeyboardEvent) => {
      if (event.ctrlKey || event.metaKey || event.altKey || event.defaultPrevented) return;
      if (event.key === "Escape") return close();
      if ((event.target as Element).closest?.("input, select, textarea")) return;
      if (event.key === "?") return help();
      const view = /^[1-9]$/.test(event.key) ? views[Number(event.key) - 1] : undefined;
      if (view !== undefined) location.hash = linkTo(view.path);
    };
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  });
}

/** Shows the progress in the tab's title. */
function useTitle({ answer: status, isFinal = false }: QueryState<Status>): void {
  const { done = 0, failed = 0, open = 0 } = status === undefined ? {} : status.totals;
  const endedCount = done + failed;
  const map = status && endedMap(status, isFinal);
  const progress = open > 0 && !isFinal ? `${percent(endedCount, endedCount + open)} – ` : "";
  const title = `${map ? `${endLabel(map)} – ` : progress}acme`;
  useEffect(() => {
    document.title = title;
  }, [title]);
}

function ConnectionStatus({ queryState }: { queryState: QueryState<Status> }) {
  const { isRecorded } = useQueryClient().source;
  const { answer, error, failingSinceMs, isFinal } = queryState;
  if (isFinal) {
    return (
      <p class="contact soft" role="status">
        The cluster shut down at {clock(answer?.atMs)}
      </p>
    );
  }
  if (error !== undefined) {
    return (
      <p class="contact failed" role="status">
        No answer from the scheduler since {clock(answer?.atMs ?? failingSinceMs)}: {error}
        {answer === undefined ? null : " Showing the last data received."} Retrying.
      </p>
    );
  }
  if (answer === undefined) return <p class="contact">Loading…</p>;
  return (
    <p class="contact soft" role="status">
      {isRecorded
        ? `Recorded at ${clock(answer.atMs)}`
        : `up ${duration(answer.atMs - answer.startedMs)}, ${count(answer.clients, "client")}`}
    </p>
  );
}

/** A side panel that takes the focus when it opens, and restores the focus when it closes. */
function Drawer({ close, children }: { close: () => void; children: ComponentChildren }) {
  const ref = useRef<HTMLElement>(null);
  useEffect(() => {
    const previousFocus = document.activeElement as HTMLElement | null;
    ref.current?.focus();
    return () => previousFocus?.focus();
  }, []);
  return (
    <aside class="drawer" ref={ref} tabIndex={-1}>
      <button type="button" class="close" onClick={close} title="Close (Escape)">
        ✕<span class="unseen"> close</span>
      </button>
      {children}
    </aside>
  );
}

function Help({ views, close }: { views: readonly View[]; close: () => void }) {
  const keys = [
    ...views.map(({ name }, i) => [String(i + 1), name]),
    ["Esc", "close details"],
    ["?", "show this help"],
    ["← →", "task stream: earlier, later"],
    ["+ −", "task stream: zoom in, zoom out"],
    ["n", "task stream: follow live"],
    ["w", "task stream: the whole run"],
  ];
  return (
    <Drawer close={close}>
      <h1>Keyboard shortcuts</h1>
      <dl class="keys">
        {keys.map(([key, meaning]) => (
          <div key={key}>
            <dt>
              <kbd>{key}</kbd>
            </dt>
            <dd>{meaning}</dd>
          </div>
        ))}
      </dl>
    </Drawer>
  );
}
