// The limits of this package. Connection and handshake timeouts are in @acme/comm.

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

export const credentialLimits = Object.freeze({
  /** How long certificates are valid. */
  validityMs: 365 * dayMs,
  /** How far certificates are backdated, to allow for clock skew between machines. */
  backdateMs: hourMs,
  /** A starting scheduler renews certificates that expire within this time. */
  renewBeforeMs: 7 * dayMs,
  /** Size of the HTTP access token. */
  tokenBytes: 32,
  /** Maximum size of a file in a cluster directory. */
  fileBytes: 64 * 1024,
  /** Maximum length of a cluster name. */
  nameLength: 64,
  /** How many existing clusters are listed in the error for an unknown one. */
  maxListedClusters: 8,
  /** Timeout for checking whether the scheduler that holds a cluster's name is still alive. */
  holderTimeoutMs: 1_000,
});
