// The public API of this package.

export { defaultClusterName } from "@acme/config/names";
export {
  type Access,
  accessByAddress,
  accessByFile,
  accessByName,
  findClusterByAddress,
  refuseUnlessEncrypted,
} from "./access.js";
export { makeCertificates } from "./certificates.js";
export type { Certificates, Validity } from "./check-certificates.js";
export { type ClaimOptions, claimClusterDirectory, type JobLife } from "./claim-directory.js";
export {
  type ClusterDirectory,
  type ClusterFiles,
  type CreateOptions,
  createClusterDirectory,
  openClusterDirectory,
} from "./cluster-directory.js";
export {
  type Contact,
  type ContactSource,
  parseContact,
  readContactFile,
  removeContactFile,
  writeContactFile,
} from "./contact-file.js";
export {
  type CertificateFiles,
  daskDashboardLink,
  daskEnvironment,
  pythonFolderEnvironment,
} from "./dask-environment.js";
export {
  ClusterNameError,
  ClusterNotFoundError,
  ContactFileError,
  CredentialsError,
  LooseCredentialsError,
  NoCredentialsError,
} from "./errors.js";
export {
  createPassingCluster,
  type PassingCluster,
  removePassingCluster,
} from "./passing-cluster.js";
export { acmeHome, checkClusterName, clustersFolder, listClusters } from "./places.js";

export { makePrivateFolder, writePrivateFile } from "./private-files.js";
