// Chooses the advice for a value that cannot be serialized. The cause is often deep inside a library's
// object, where users can change nothing. What they can change is their own variable that leads there.

const isInstalled = (text: string): boolean => /[/\\]node_modules[/\\]/.test(text);
const isFunctionStep = (step: string): boolean => step.startsWith("function '");

const genericAdvice =
  "send plain data instead, or create it in a module that exports it, and import it for the function";

/**
 * Adds advice about the user's last variable on the path. If the path goes on into a library's code, this
 * replaces `hint`, which is about that code.
 *
 * @param location - of the function at fault, if the problem is in a function
 */
export function adviceFor(
  hint: string | undefined,
  path: readonly string[],
  location: string | undefined,
): string | undefined {
  if (location !== undefined && !isInstalled(location)) return hint;
  const lastUserStep = path.findLastIndex((step) => isFunctionStep(step) && !isInstalled(step));
  // The whole program may be an installed package.
  if (lastUserStep < 0 && isFunctionStep(path[0] ?? "")) return hint;
  const remainingSteps = path.slice(lastUserStep + 1);
  const isInLibrary = location !== undefined || remainingSteps.some(isFunctionStep);
  const name = /^(?:captured variable|initialiser of) '(.+)'$/.exec(remainingSteps[0] ?? "")?.[1];
  if (name === undefined) {
    if (isInLibrary && path.length > 0) return `this is a library's object: ${genericAdvice}`;
    const isInArgument = path.length > 1 && path[0]?.startsWith("argument ");
    return isInArgument ? `${hint}; if this is a library's object, ${genericAdvice}` : hint;
  }
  const moveAdvice =
    `move '${name}' into a module of its own, export it there and import it here, so that each ` +
    "worker creates its own";
  if (isInLibrary && hint?.includes("perWorker")) return `${moveAdvice}; or ${hint}`;
  return isInLibrary || hint === undefined ? moveAdvice : `${hint}; or ${moveAdvice}`;
}
