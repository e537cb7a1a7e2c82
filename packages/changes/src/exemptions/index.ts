// An exemption makes something not count for a result because of its name alone. A wrong one leaves a stale value, so
// all of them are in this folder, and they follow three rules:
//
// - The name is certain: a whole name, or a word that has no other meaning. `SSH_` is also a sea surface height.
// - The comment above an entry says why it cannot matter.
// - `exemptions.test.ts` has a name that it catches, and a near miss that it must not catch.

export * as knownFolders from "./folders.js";
