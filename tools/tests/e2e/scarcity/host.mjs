// A file system in an image, and a cgroup with a limit on memory. Both need root, and both go with this process.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import path from "node:path";
import { run, temporaryFolder } from "../support/harness.mjs";
import { skip } from "../support/skip.mjs";

// Runs `setUp` in a shell, and `cleanUp` once that shell's input ends, as it does if this process is killed.
async function keep(what, wrapper, setUp, cleanUp, argument) {
  const script = `trap '' INT TERM PIPE; if ${setUp}; then echo ready; read -r line; fi; ${cleanUp}`;
  const [program, ...words] = [...wrapper, "sh", "-c", script, argument];
  const child = spawn(program, words, { detached: true });
  const ended = once(child, "close"),
    said = child.stderr.toArray();
  if (!(await Promise.race([once(child.stdout, "data"), ended.then(() => null)])))
    skip(`${what}: ${String(Buffer.concat(await said)).split("\n")[0]}`);
  return { pid: child.pid, close: () => (child.stdin.end(), ended) };
}

// Everything happens in the folder `inside`, which only the image has. So no mistake can reach the machine's own disk.
export async function openDisk(type, mebibytes) {
  const folder = temporaryFolder();
  const keeper = await keep(
    `${type} cannot be mounted`,
    ["unshare", "--mount"],
    `cd "$0" && mkdir mount && truncate -s ${mebibytes}M image && mkfs.${type} -q image >/dev/null &&
      mount -o loop image mount && mkdir mount/inside`,
    'fsfreeze --unfreeze "$0/mount/inside"; umount --lazy "$0/mount"; rm -rf "$0"',
    folder,
  ).catch((error) => {
    fs.rmSync(folder, { recursive: true, force: true });
    throw error;
  });
  const inside = `/proc/${keeper.pid}/root${folder}/mount/inside`;
  const setFrozen = async (option) => {
    const { code, stderr } = await run("fsfreeze", [option, inside]);
    assert.equal(code, 0, stderr);
  };
  return {
    path: inside,
    close: keeper.close,
    freeze: () => setFrozen("--freeze"),
    thaw: () => setFrozen("--unfreeze"),
    // Allocating writes nothing, so it is quick. A call adds to what the earlier ones took.
    async fill() {
      const script = `for size in 268435456 33554432 4194304 524288 65536 4096; do
        while fallocate -o "$(stat -c %s "$0")" -l $size "$0"; do :; done; done; cat /dev/zero >>"$0"`;
      fs.appendFileSync(`${inside}/filler`, "");
      await run("sh", ["-c", script, `${inside}/filler`]);
      await run("sync", ["--file-system", inside]); // A page that is written back needs new room on btrfs.
    },
    async free() {
      fs.rmSync(`${inside}/filler`);
      await run("sync", ["--file-system", inside]);
    },
  };
}

// In version 1 the new group lies within this process's own. Version 2 allows none below a group with processes.
function placeOfCgroup() {
  const own = fs.readFileSync("/proc/self/cgroup", "utf8"),
    first = own.match(/^\d+:memory:(.*)$/m)?.[1];
  return first
    ? { parent: `/sys/fs/cgroup/memory${first}`, file: "memory.limit_in_bytes" }
    : { parent: `/sys/fs/cgroup${path.dirname(own.match(/^0::(.*)$/m)?.[1] ?? "/")}`, file: "memory.max" };
}

// `wrapper` has the words that run a command in it.
export async function openCgroup(mebibytes) {
  const { parent, file } = placeOfCgroup(),
    folder = path.join(parent, `tollgate-test-${process.pid}`);
  const { close } = await keep(
    "no cgroup can be made",
    [],
    `mkdir "$0" && test -f "$0/${file}" && echo ${mebibytes << 20} >"$0/${file}"`,
    'for try in $(seq 100); do test -d "$0" && ! rmdir "$0" && sleep 0.1; done',
    folder,
  );
  return { close, wrapper: ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', folder] };
}
