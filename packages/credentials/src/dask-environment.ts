// The environment variables for Python processes that use a cluster. `daskEnvironment` connects a Dask client or
// worker, and passes private keys only as file paths. `daskDashboardLink` puts the token, which gives access only
// to the dashboard, into the link that Dask's clients show. `pythonFolderEnvironment` keeps Python from importing
// modules that another user may have planted.
import { statSync } from "node:fs";
import { loadConfig } from "@acme/config";

const commPrefix = "DASK_DISTRIBUTED__COMM__";

/** The paths of a cluster's PEM files. */
export interface CertificateFiles {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/**
 * Returns the variables with which Dask connects to the scheduler at `address`.
 *
 * @param files - undefined if connections are not encrypted
 */
export function daskEnvironment(
  address: string,
  files: CertificateFiles | undefined,
): Map<string, string> {
  const variables = new Map([["DASK_SCHEDULER_ADDRESS", address]]);
  if (files !== undefined) {
    variables.set(`${commPrefix}TLS__CA_FILE`, files.ca);
    for (const role of ["CLIENT", "WORKER", "SCHEDULER"]) {
      variables.set(`${commPrefix}TLS__${role}__CERT`, files.cert);
      variables.set(`${commPrefix}TLS__${role}__KEY`, files.key);
    }
  }
  // Set this even if it is false, since the shell may still have the variables of another cluster.
  variables.set(`${commPrefix}REQUIRE_ENCRYPTION`, files === undefined ? "False" : "True");
  return variables;
}

/** The variable that sets the dashboard link of Dask's clients. Their default link has no token. */
const linkVariable = "DASK_DISTRIBUTED__DASHBOARD__LINK";
const plainLink = "{scheme}://{host}:{port}/status";

/**
 * Returns the name and value of the variable that makes Dask's clients show a working dashboard link.
 *
 * @param hostAndPort - the dashboard's host and port, or `"{host}:{port}"` for Dask to fill in. Null if this
 *   machine cannot reach the dashboard, in which case the token is omitted.
 */
export function daskDashboardLink(hostAndPort: string | null, token: string): [string, string] {
  if (hostAndPort === null) return [linkVariable, plainLink];
  const statusLink = `http://${hostAndPort}/status`;
  const query = `token=${encodeURIComponent(token)}`;
  const configuredLink = loadConfig().getString("distributed.dashboard.link", null);
  const [baseLink, hadToken] = withoutToken(configuredLink ?? plainLink);
  // Keep a link that the user has configured, but replace one that we set earlier for another cluster.
  const wasSetByAcme =
    baseLink === plainLink || (hadToken && /^http:\/\/[^/]*\/status$/.test(baseLink));
  const link = wasSetByAcme ? statusLink : baseLink;
  return [linkVariable, `${link}${link.includes("?") ? "&" : "?"}${query}`];
}

function withoutToken(link: string): [string, boolean] {
  const rest = link.replace(/([?&])token=[^&]*(&|$)/, (_, start: string, end: string) =>
    end === "" ? "" : start,
  );
  return [rest, rest !== link];
}

const worldWritableBit = 0o002;

/**
 * Returns variables that stop Python from importing modules from a folder that other users control. `python
 * -m` searches the working folder first, so a `struct.py` planted there would run as this user. Returns no
 * variables for the user's own folder, so that modules next to a program are still found.
 *
 * @param folder - default: the working folder
 * @example
 * ```ts
 * spawn("python3", ["-m", "analysis"], { env: { ...pythonFolderEnvironment(), ...process.env } });
 * ```
 */
export function pythonFolderEnvironment(folder: string = process.cwd()): Record<string, string> {
  const { uid, mode } = statSync(folder);
  const isTrusted = uid === (process.getuid?.() ?? uid) && (mode & worldWritableBit) === 0;
  return isTrusted ? {} : { PYTHONSAFEPATH: "1" };
}
