// Type declarations for style sheets, and for the parts of two untyped libraries that the dashboard uses.
declare module "*.css";

declare module "d3-selection" {
  export interface Selection<Datum> {
    datum(): Datum;
    datum(data: object): Selection<Datum>;
    call(act: (selection: Selection<Datum>) => void): Selection<Datum>;
  }
  export function select<Datum>(element: Element): Selection<Datum>;
}

declare module "d3-flame-graph" {
  import type { Selection } from "d3-selection";

  /** A rectangle of the flame graph, with its position in the tree and its data. */
  export interface Frame<Data> {
    readonly data: Data;
    readonly parent: Frame<Data> | null;
    readonly children?: readonly Frame<Data>[];
    /** Whether the frame matches the search. */
    readonly highlight?: boolean;
  }
  export interface FlameGraph<Data> {
    (selection: Selection<Frame<Data>>): void;
    width(pixels: number): this;
    cellHeight(pixels: number): this;
    minFrameSize(pixels: number): this;
    transitionDuration(ms: number): this;
    inverted(isFromTop: boolean): this;
    resetHeightOnZoom(does: boolean): this;
    title(text: string): this;
    setLabelHandler(label: (frame: Frame<Data>) => string): this;
    setColorMapper(colour: (frame: Frame<Data>, usual: string) => string): this;
    setSearchMatch(matches: (frame: Frame<Data>, text: string) => boolean): this;
    setSearchHandler(
      onFound: (found: readonly Frame<Data>[], sum: number, of: number) => void,
    ): this;
    onClick(act: (frame: Frame<Data>) => void): this;
    search(text: string): void;
    zoomTo(frame: Frame<Data>): void;
    /** Redraws in place with new data. */
    update(data?: Data): this;
    destroy(): this;
  }
  function flamegraph<Data>(): FlameGraph<Data>;

  // biome-ignore lint/style/noDefaultExport: the library has no other
  export default flamegraph;
}
