// Installs Apptainer and Podman from conda-forge, and builds small images from local files, so no registry is needed.
// Each image has the program `scale`, which multiplies the number in a file by the image's own `/opt/lab/factor`.
import { mkdirSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";

export type Flavour = "new-glibc" | "old-glibc" | "musl" | "python";

const tools = join(process.env.XDG_CACHE_HOME ?? join(homedir(), ".cache"), "acme-test-containers");

export const apptainerEnvironment = {
  PATH: `${process.env.PATH}:${tools}/apptainer/bin`,
  // The build of conda-forge has no setuid helper.
  APPTAINER_USERNS: "1",
  APPTAINER_SILENT: "1",
};

export const podmanImage = "localhost/lab:latest";
export const podman = `${tools}/podman/bin/podman`;

const scale = `#include <stdio.h>
static int number(const char *path) {
  int value;
  return fscanf(fopen(path, "r"), "%d", &value) == 1 ? value : -1;
}
int main(int count, char **words) {
  if (count != 2 && count != 3) return 1;
  int product = number(words[1]) * number("/opt/lab/factor");
  return fprintf(count == 3 ? fopen(words[2], "w") : stdout, "%d\\n", product) < 0;
}`;

const install = `
command -v musl-gcc || { apt-get -qq update; apt-get -qq install -y --no-install-recommends musl-tools; }
create() { [ -e $1/ready ] || { micromamba create -qy -p "$PWD/$1" -c conda-forge "\${@:2}"; touch $1/ready; }; }
create apptainer apptainer
create podman podman
create old sysroot_linux-64=2.17 bash`;

// The programs of conda-forge are built for glibc 2.17, so its shell runs in the old image.
const makeRoots = `
rm -rf roots; mkdir roots
for name in new-glibc old-glibc musl; do
  mkdir -p roots/$name/{bin,etc,tmp,var/tmp,proc,sys,dev,home,root,opt/lab}
  touch roots/$name/etc/{passwd,group}
done
libraries() { ldd "$@" | grep -o '/[^ ]* (' | tr -d '(' | sort -u; }

cc scale.c -o roots/new-glibc/bin/scale
cp --parents -L /bin/sh $(libraries /bin/sh) roots/new-glibc

sysroot=$PWD/old/x86_64-conda-linux-gnu/sysroot
cc --sysroot=$sysroot -B$sysroot/usr/lib64 -L$sysroot/lib64 -L$sysroot/usr/lib64 scale.c -o roots/old-glibc/bin/scale
mkdir roots/old-glibc/lib{,64}
cp -L $sysroot/lib64/{ld-linux-x86-64.so.2,libc.so.6,libdl.so.2} roots/old-glibc/lib64
cp old/bin/bash roots/old-glibc/bin/sh
for path in $(libraries old/bin/bash | grep "^$PWD"); do cp -L $path roots/old-glibc/lib; done

musl-gcc scale.c -o roots/musl/bin/scale
echo 'int main(void) { return 0; }' | musl-gcc -x c - -o roots/musl/bin/sh
cp --parents -L /lib/ld-musl-*.so.1 roots/musl

cp -a roots/new-glibc roots/python
standard=$(/usr/bin/python3 -c 'import os; print(os.path.dirname(os.__file__))')
tar -ch --exclude={test,dist-packages,'config-3*',sitecustomize.py} -C / \${standard#/} | tar -x -C roots/python
cp --parents -L /usr/bin/python3 $(libraries /usr/bin/python3 $standard/lib-dynload/*) roots/python`;

export async function setUpContainers(): Promise<void> {
  mkdirSync(tools, { recursive: true });
  writeFileSync(join(tools, "scale.c"), scale);
  const env = { DEBIAN_FRONTEND: "noninteractive" };
  await execa("bash", ["-ec", install + makeRoots], { cwd: tools, env });
}

function rootWith(flavour: Flavour, factor: number): string {
  const root = join(tools, "roots", flavour);
  writeFileSync(join(root, "opt/lab/factor"), `${factor}\n`);
  return root;
}

/** Builds a file if the path ends in `.sif`, and otherwise a sandbox folder. */
export async function buildImage(path: string, flavour: Flavour, factor: number): Promise<void> {
  const form = path.endsWith(".sif") ? "--mksquashfs-args=-noD -noF" : "--sandbox";
  const words = ["build", "--force", form, path, rootWith(flavour, factor)];
  await execa("apptainer", words, { env: apptainerEnvironment });
}

/** Returns the variables with which Podman keeps everything in this folder, and needs no network. */
export function privatePodman(folder: string): Record<string, string> {
  const files = {
    "storage.conf": `[storage]\ndriver = "vfs"\ngraphroot = "${folder}/store"\nrunroot = "${folder}/run"`,
    "containers.conf": `[containers]\nnetns = "none"\ndefault_ulimits = []
[network]\nnetwork_config_dir = "${folder}/networks"
[engine]\ncgroup_manager = "cgroupfs"\nevents_logger = "none"\nlock_type = "file"\ntmp_dir = "${folder}/tmp"
helper_binaries_dir = ["${tools}/podman/lib/podman"]
conmon_path = ["${tools}/podman/bin/conmon"]
runtime = "${tools}/podman/bin/runc"`,
    "policy.json": JSON.stringify({ default: [{ type: "insecureAcceptAnything" }] }),
  };
  mkdirSync(folder, { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  return {
    CONTAINERS_CONF: join(folder, "containers.conf"),
    CONTAINERS_STORAGE_CONF: join(folder, "storage.conf"),
  };
}

export async function importImage(folder: string, flavour: Flavour, factor: number): Promise<void> {
  const [env, archive] = [privatePodman(folder), join(folder, "root.tar")];
  await execa("tar", ["-cf", archive, "-C", rootWith(flavour, factor), "."]);
  const policy = `--signature-policy=${folder}/policy.json`;
  await execa(podman, ["import", policy, archive, podmanImage], { env });
}
