// The colours of functions, in the order of assignment. A test checks that colour-blind users can tell them
// apart from each other and from the failure colour in page.css.
export const palettes = {
  light: ["#324295", "#05a0a7", "#c97e2d", "#7b5d97", "#4c6ad5", "#1b7155", "#9389eb", "#34432e"],
  dark: ["#5a749f", "#90bba7", "#c3760e", "#ab64dc", "#46afed", "#6c9797", "#e3c3e2", "#80755b"],
} as const;
