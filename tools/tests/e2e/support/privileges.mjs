// What a test may need beyond an ordinary user's rights. Where it is lacking, the test prints SKIP and returns.
import { run } from "./harness.mjs";

// The gateway is not dumpable, so only root may inspect its memory.
export function lacksRoot() {
  if (process.getuid() === 0) return false;
  console.log("  SKIP    the next test, because only root may inspect the gateway's memory");
  return true;
}

// A chroot and Docker's default profile deny them. CI sets E2E_NEEDS_NAMESPACES, so that it cannot lose these tests unnoticed.
export async function lacksNamespaces() {
  const { code, stderr } = await run("unshare", ["--map-root-user", "--mount", "--net", "true"]);
  if (code !== 0 && process.env.E2E_NEEDS_NAMESPACES) throw new Error(stderr);
  if (code !== 0) console.log(`  SKIP    the next test, because it needs namespaces: ${stderr.trim()}`);
  return code !== 0;
}
