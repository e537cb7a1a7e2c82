// The errors of this package. Programs should check `code`; the message tells users what to do.

import { AcmeError } from "@acme/protocol";
import { commandText } from "@acme/runtime";

/** There is no such cluster directory, or something in it is missing. */
export class ClusterNotFoundError extends AcmeError {
  readonly code = "CLUSTER_NOT_FOUND";
  readonly folder: string;

  constructor(folder: string, reason: string, cause?: unknown) {
    super(`${reason}. Clusters are made by ${commandText("acme-scheduler")} --name NAME`, {
      cause,
    });
    this.folder = folder;
  }
}

/** Thrown when other users could read or change the credentials. */
export class LooseCredentialsError extends AcmeError {
  readonly code = "CREDENTIALS_LOOSE";
  readonly path: string;

  constructor(path: string, reason: string) {
    super(reason);
    this.path = path;
  }
}

/** The credentials cannot be used: expired, not valid yet, or not belonging together. */
export class CredentialsError extends AcmeError {
  readonly code = "CREDENTIALS_UNUSABLE";
  readonly folder: string;

  constructor(folder: string, reason: string, cause?: unknown) {
    super(reason, { cause });
    this.folder = folder;
  }
}

/** Thrown when a cluster name is invalid or already in use. */
export class ClusterNameError extends AcmeError {
  readonly code = "CLUSTER_NAME";
}

/** Thrown when a contact file is missing, is malformed or cannot be written. */
export class ContactFileError extends AcmeError {
  readonly code = "CONTACT_FILE";
  readonly path: string;

  constructor(path: string, reason: string, cause?: unknown) {
    super(reason, { cause });
    this.path = path;
  }
}

/** Thrown when a scheduler requires TLS and no credentials for it were found. */
export class NoCredentialsError extends AcmeError {
  readonly code = "NO_CREDENTIALS";
  readonly address: string;

  constructor(address: string, clustersFolder: string) {
    super(
      `There are no credentials for ${address}: no scheduler of yours has announced itself under ` +
        `it in ${clustersFolder}. Name its cluster or its contact file, or give certificates. ` +
        "For a scheduler on another machine, copy its cluster directory",
    );
    this.address = address;
  }
}
