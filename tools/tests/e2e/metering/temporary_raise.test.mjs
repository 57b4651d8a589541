// A person's own budget and limits return when a temporary raise ends.
import assert from "node:assert/strict";
import { call, tokensOf } from "../support/cluster_money.mjs";
import { KEY, until } from "../support/harness.mjs";
import { withClock } from "../support/money_clock.mjs";

const EXTRA = "workspaces: [{ id: default, users: { header: x-user, budget: { per_request_usd: 9 } } }]\n";
const day = (number) => `2031-12-${number}T12:00:00Z`;

const returns = ({ build }) =>
  withClock(build, 2, EXTRA, Date.parse(day(10)), async (nodes, goTo) => {
    const change = async (body) => {
      const { status, json } = await nodes[0].admin("PATCH", "/admin/people/ada", body);
      assert.equal(status, 200, JSON.stringify(json));
    };
    const raise = (usd, end) => change({ budget: { per_request_usd: usd }, until: end && day(end) });
    async function expectOwn(usd, rpm) {
      for (const node of nodes)
        await until(async () => {
          const { budget, limits } = (await node.admin("GET", "/admin/people/ada")).json;
          return budget?.per_request_usd === usd && limits?.rpm === rpm;
        }, `${node.name} has ${usd} USD`);
    }
    const mayAsk = async (usd) => (await call(nodes[1], KEY, tokensOf(usd), { headers: { "x-user": "ada" } })).ok;

    await change({ budget: { per_request_usd: 0.01 }, limits: { rpm: 600 } });
    await raise(0.03, 12);
    await raise(0.05, 13);
    await expectOwn(0.05, 600);
    assert.equal(await mayAsk(0.02), true);
    for (const node of nodes) await node.stop();
    await Promise.all(nodes.map((node) => node.start()));
    await goTo(Date.parse(day(14)));
    await expectOwn(0.01, 600);
    assert.deepEqual([await mayAsk(0.02), await mayAsk(0.005)], [false, true]);

    await raise(0.07, 15);
    await goTo(Date.parse(day(16)));
    await expectOwn(0.01, 600);

    // A raise that is made permanent replaces them, and an end alone is their end.
    await raise(0.07, 17);
    await change({ until: null });
    await change({ until: day(18) });
    await expectOwn(0.07, 600);
    await goTo(Date.parse(day(19)));
    await expectOwn(undefined, undefined);
  });

const ownEnds = ({ build }) =>
  withClock(build, 2, EXTRA, Date.parse(day(10)), async (nodes, goTo) => {
    async function raise(budget, end) {
      const { status, json } = await nodes[0].admin("PATCH", "/admin/people/bo", { budget, until: end && day(end) });
      assert.equal(status, 200, JSON.stringify(json));
    }
    async function expectOwn(...expected) {
      const named = ({ field, match, value, until }) => `${match ?? field} ${value} ${until?.slice(8, 10) ?? "ever"}`;
      for (const node of nodes)
        await until(async () => {
          const { in_force = [] } = (await node.admin("GET", "/admin/people/bo")).json;
          return `${in_force.filter(({ source }) => source === "own").map(named)}` === `${expected}`;
        }, `${node.name} has ${expected}`);
    }
    const model = (match, monthly_usd) => ({ match, monthly_usd });
    await raise({ monthly_usd: 100 }, null);
    await raise({ monthly_usd: 600 }, 20);
    await raise({ daily_usd: 50 }, 11);
    await raise({ models: [model("a*", 7)] }, 15);
    await raise({ models: [model("a*", 7), model("b*", 8)] }, null);
    await expectOwn("daily_usd 50 11", "monthly_usd 600 20", "a* 7 15", "b* 8 ever");
    for (const node of nodes) await node.stop();
    await Promise.all(nodes.map((node) => node.start()));
    await goTo(Date.parse(day(12)));
    await raise({ monthly_usd: 700 });
    await expectOwn("monthly_usd 700 20", "a* 7 15", "b* 8 ever");
    await goTo(Date.parse(day(16)));
    await expectOwn("monthly_usd 700 20", "b* 8 ever");
    await goTo(Date.parse(day(21)));
    await expectOwn("monthly_usd 100 ever", "b* 8 ever");
  });

const tests = { "what was before returns": returns, "each amount has its own end": ownEnds };

export const suites = [{ name: "temporary raise", open: (build) => ({ build, close() {} }), tests }];
