// A program that logs on which devices it runs, and the check of such a log.

/** `sh call.sh ID SHARE` stays until `together` calls have begun, or for a few seconds. */
export const loggingCall = (together: number): string => `
echo "+ $1 $2 $(echo "$CUDA_VISIBLE_DEVICES" | sed "s/[0-9]\\+/$SLURMD_NODENAME&/g")" >> log
for _ in $(seq 100); do [ "$(grep -c + log)" -ge ${together} ] && break; sleep 0.2; done
sleep 0.3; echo "- $1" >> log`;

/** The highest load of any device, the most calls at once, and each call's number of devices. */
export function loadsIn(lines: readonly string[]) {
  const running = new Map<string, { share: number; devices: string[] }>();
  const found = { load: 0, calls: 0, devices: {} as Record<string, number> };
  for (const [sign, id = "", share, listed = ""] of lines.map((line) => line.split(" "))) {
    if (sign === "-") {
      running.delete(id);
      continue;
    }
    const devices = listed.split(",").filter(Boolean);
    running.set(id, { share: Math.min(1, Number(share)), devices });
    found.devices[id] = devices.length;
    found.calls = Math.max(found.calls, running.size);
    for (const device of devices) {
      const users = [...running.values()].filter((one) => one.devices.includes(device));
      found.load = Math.max(
        found.load,
        users.reduce((sum, one) => sum + one.share, 0),
      );
    }
  }
  return found;
}
