// Maps on a real NFS server of version 4.2.
import { itWorksOnNfs } from "./nfs-cases.js";

itWorksOnNfs("4.2");
