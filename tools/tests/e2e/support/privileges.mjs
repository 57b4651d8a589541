// What a test may need beyond an ordinary user's rights. Where it is lacking, these skip the test.
import { run } from "./harness.mjs";
import { skip } from "./skip.mjs";

// `action` is what only root may do.
export function needRoot(action) {
  if (process.getuid() !== 0) skip(`only root may ${action}`);
}

// A chroot and Docker's default profile deny them. CI sets E2E_NEEDS_NAMESPACES, so that it cannot lose these tests unnoticed.
export async function needNamespaces() {
  const { code, stderr } = await run("unshare", ["--map-root-user", "--mount", "--net", "true"]);
  if (code === 0) return;
  if (process.env.E2E_NEEDS_NAMESPACES) throw new Error(stderr);
  skip(`it needs namespaces: ${stderr.trim()}`);
}
