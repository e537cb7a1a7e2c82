// Maps on a real NFS server of version 3.
import { itWorksOnNfs } from "./nfs-cases.js";

itWorksOnNfs("3");
