// Builds a shell script that prints a remote cluster directory, and parses its output. Marker lines
// separate the content from anything that login scripts print.

import { type Certificates, type Contact, parseContact } from "@acme/credentials";
import { TunnelError } from "../errors.js";

/** The credentials and address of a remote cluster. */
export interface RemoteCluster {
  readonly certificates: Certificates;
  readonly token: string;
  readonly contact: Contact;
  /** The name of the machine that ssh logged in to. */
  readonly host: string;
}

const clusterFiles = ["ca.pem", "cert.pem", "key.pem", "token", "scheduler.json"];

/**
 * Returns a POSIX shell script that prints the files of a cluster directory between marker lines.
 *
 * @param name - the cluster name; letters, digits, "-", "_" and "." only
 * @param marker - a unique word that starts each marker line
 */
export function buildDumpScript(name: string, marker: string): string {
  return [
    `if cd "\${ACME_HOME:-$HOME/.acme}/clusters/${name}" 2>/dev/null; then`,
    `echo "${marker} host"; uname -n`,
    `echo "${marker} user"; id -u`,
    `echo "${marker} modes"; ls -ldn . ${clusterFiles.join(" ")}`,
    ...clusterFiles.map((file) => `echo "${marker} ${file}"; cat ${file}`),
    `else echo "${marker} missing"; fi`,
    `echo "${marker} end"`,
    "",
  ].join("\n");
}

export const hasEndMarker = (text: string, marker: string): boolean =>
  text.includes(`\n${marker} end\n`) || text.startsWith(`${marker} end\n`);

/**
 * Reads what {@link buildDumpScript} printed.
 *
 * @throws TunnelError if there is no such cluster, it has no scheduler, or others can read it
 */
export function parseRemoteCluster(text: string, marker: string, name: string): RemoteCluster {
  const sections = splitSections(text, marker);
  if (sections.has("missing")) {
    throw new TunnelError(
      `There is no cluster ${name} on that machine: acme list shows them there.`,
    );
  }
  checkModes(sections.get("modes") ?? "", (sections.get("user") ?? "").trim(), name);
  const requireFile = (file: string): string => {
    const content = sections.get(file) ?? "";
    if (content.trim() !== "") return content;
    const reason = file === "scheduler.json" ? "it has no scheduler" : `its ${file} is missing`;
    throw new TunnelError(`The cluster ${name} on that machine cannot be used: ${reason}.`);
  };
  return {
    certificates: {
      ca: requireFile("ca.pem"),
      cert: requireFile("cert.pem"),
      key: requireFile("key.pem"),
    },
    token: requireFile("token").trim(),
    contact: parseRemoteContact(requireFile("scheduler.json"), name),
    host: (sections.get("host") ?? "").trim(),
  };
}

function parseRemoteContact(text: string, name: string): Contact {
  try {
    return parseContact(text);
  } catch (cause) {
    const reason = (cause as Error).message;
    throw new TunnelError(`The contact file of ${name} cannot be read: ${reason}`, { cause });
  }
}

function splitSections(text: string, marker: string): Map<string, string> {
  const sections = new Map<string, string>();
  let sectionName = "";
  for (const line of text.split("\n")) {
    if (line.startsWith(`${marker} `)) {
      sectionName = line.slice(marker.length + 1);
      sections.set(sectionName, "");
    } else if (sectionName !== "")
      sections.set(sectionName, `${sections.get(sectionName)}${line}\n`);
  }
  return sections;
}

/** Rejects credentials that other users can read or change, as acme does for a local cluster. */
function checkModes(listing: string, user: string, name: string): void {
  for (const line of listing.trim().split("\n")) {
    const [mode = "", , owner = ""] = line.split(/ +/);
    if (/^[-d][rwx-]{3}-{6}[.@]?$/.test(mode) && owner === user) continue;
    throw new TunnelError(
      `Others can use the credentials of ${name} on that machine (${line.trim() || "no files"}). ` +
        "Remove that directory there and start the scheduler again.",
    );
  }
}
