// TypeDoc needs the JavaScript compiler API, which TypeScript 7 does not have, so it gets a 6 of its own.
// An override cannot do this: pnpm would still give TypeDoc our TypeScript as its peer.

function readPackage(manifest) {
  if (manifest.name !== "typedoc") return manifest;
  const dependencies = { ...manifest.dependencies, typescript: "6.0.3" };
  return { ...manifest, dependencies, peerDependencies: {} };
}

module.exports = { hooks: { readPackage } };
