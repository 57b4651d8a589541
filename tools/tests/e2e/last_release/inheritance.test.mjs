// People's budgets in a cluster of which one node runs the last release, where a budget replaced the inherited one.
import { admin } from "../support/admin.mjs";
import { CHAT, ask, must, openTogether } from "../support/bounds_world.mjs";
import { chat, until } from "../support/harness.mjs";
import { lastRelease } from "./programs.mjs";

async function restart(node, build) {
  await node.stop();
  await Object.assign(node, { build }).start();
  await node.cluster.joined();
}

async function open(build) {
  const world = await openTogether(build);
  await restart(world.nodes[1], lastRelease(build));
  return { ...world, build };
}

const tests = {
  async "a stored budget keeps its meaning, and the last release reads a new one"({ nodes, build }) {
    const [current, old] = nodes;
    const send = (node, method, path, body) => must(admin(node, method, `/admin/${path}`, body));
    await send(old, "POST", "workspaces", { id: "w", users: { header: "x-user", budget: { daily_usd: 0 } } });
    await send(old, "POST", "teams", { id: "t", workspace: "w", users: { budget: { monthly_usd: 9 } } });
    const plain = await send(old, "POST", "keys", { name: "plain", workspace: "w" });
    const ofTeam = await send(old, "POST", "keys", { name: "team", workspace: "w", team: "t" });
    await send(old, "PATCH", "people/raised?workspace=w", { budget: { monthly_usd: 9 } });
    await send(old, "PATCH", "people/capped?workspace=w", { budget: { per_request_usd: 9 } });
    await send(current, "PATCH", "people/raised?workspace=w", { limits: { rpm: 900 } });
    await send(current, "PATCH", "people/lifted?workspace=w", { budget: { monthly_usd: 9, unlimited: ["daily_usd"] } });
    await send(old, "PATCH", "people/lifted?workspace=w", { budget: { monthly_usd: 8 } });
    await send(current, "PATCH", "people/held?workspace=w", { budget: { monthly_usd: 9 } });
    await send(old, "PATCH", "people/held?workspace=w", { budget: { monthly_usd: 8 } });
    await old.cluster.converged();
    const expect = (node, { secret }, user, status) =>
      until(
        async () =>
          (await ask(node, secret, "POST", CHAT, chat("m", { max_tokens: 9 }), { "x-user": user })).status === status,
        `${user} gets ${status} at ${node.name}`,
      );
    for (const upgrades of [false, true]) {
      if (upgrades) await restart(old, build);
      for (const node of nodes) {
        await expect(node, ofTeam, "anybody", 200);
        for (const user of ["raised", "lifted"]) await expect(node, plain, user, 200);
        if (node === old && !upgrades) continue;
        for (const user of ["capped", "held"]) await expect(node, plain, user, 402);
      }
    }
  },
};

export const suites = [{ name: "last release, inheritance", open, tests }];
