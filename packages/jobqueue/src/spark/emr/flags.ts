// The flags of `acme emr render`. They are validated against AWS's rules here, so that mistakes show before
// a cluster fails to start.
import { ArgumentError } from "@acme/protocol";

export interface EmrFlags {
  bucket: string;
  prefix: string;
  key?: string;
  subnet?: string;
  release: string;
  masterType: string;
  coreType: string;
  coreNodes: number;
  region?: string;
  program: string;
  archive: string;
  output?: string;
}

/** S3's rules for bucket names. */
const bucketRules: readonly (readonly [RegExp, string])[] = [
  [/^.{3,63}$/, "has 3 to 63 characters"],
  [/^[a-z0-9.-]+$/, "has only lowercase letters, digits, dots and hyphens"],
  [/^[a-z0-9].*[a-z0-9]$/, "begins and ends with a letter or digit"],
  [/^(?!.*\.\.)/, "has no two dots in a row"],
  [/^(?!\d+\.\d+\.\d+\.\d+$)/, "is not an IP address"],
  [/^(?!xn--|sthree-|amzn-s3-demo-)/, "does not begin with xn--, sthree- or amzn-s3-demo-"],
  [
    /(?<!-s3alias|--ol-s3|\.mrap|--x-s3|--table-s3)$/,
    "does not end with a suffix that S3 reserves",
  ],
];

/** S3 keys are limited to 1,024 bytes, and our own file names need part of that. */
const maxPrefixBytes = 900;

/** @throws ArgumentError */
export function checkEmrFlags(flags: EmrFlags): void {
  const { bucket, prefix, key, subnet, release, masterType, coreType, coreNodes, region } = flags;
  const brokenRule = bucketRules.find(([rule]) => !rule.test(bucket));
  if (brokenRule !== undefined)
    throwInvalidFlag("bucket", bucket, `a name that S3 accepts: it ${brokenRule[1]}`);
  const parts = prefix.split("/");
  const isPath = parts.every((part) => part !== "" && part !== "." && part !== "..");
  if (!isPath || controlCharPattern.test(prefix) || Buffer.byteLength(prefix) > maxPrefixBytes) {
    throwInvalidFlag("prefix", prefix, "a folder in the bucket, as projects/acme");
  }
  if (key !== undefined && !/^(?! )[ -~]{1,255}(?<! )$/.test(key)) {
    throwInvalidFlag("key", key, "the name of a key pair of EC2: aws ec2 describe-key-pairs");
  }
  if (subnet !== undefined && !/^subnet-[0-9a-f]+$/.test(subnet)) {
    throwInvalidFlag("subnet", subnet, "the id of a subnet: aws ec2 describe-subnets");
  }
  if (!/^emr-7\.\d+\.\d+$/.test(release)) {
    throwInvalidFlag(
      "release",
      release,
      "one of Amazon EMR 7, as emr-7.13.0: aws emr list-release-labels",
    );
  }
  for (const [name, type] of Object.entries({ "master-type": masterType, "core-type": coreType })) {
    if (!instanceTypePattern.test(type))
      throwInvalidFlag(name, type, "a type of EC2 instances, as m5.xlarge");
  }
  if (isArm(masterType) !== isArm(coreType)) {
    throw new ArgumentError(
      `${masterType} and ${coreType} have different CPU architectures, and the archive has one Node.js binary: give ` +
        "--master-type and --core-type both with or both without Graviton",
    );
  }
  if (coreNodes < 1) throwInvalidFlag("core-nodes", String(coreNodes), "1 or more");
  if (region !== undefined && !/^[a-z]{2,}(-[a-z]+)+-\d+$/.test(region)) {
    throwInvalidFlag("region", region, "a region of AWS, as eu-central-1");
  }
}

const instanceTypePattern = /^[a-z][a-z0-9-]*\.[a-z0-9-]+$/;
/** Matches control characters, which would be invisible. */
const controlCharPattern = /\p{Cc}/u;

/** Graviton instance families have a "g" after their generation number, as in `m7g`. */
const isArm = (type: string): boolean => /^[a-z]+\d+[a-z]*g[a-z]*\./.test(type);

function throwInvalidFlag(name: string, value: string, expected: string): never {
  throw new ArgumentError(`--${name} ${JSON.stringify(value)}: give ${expected}`);
}
