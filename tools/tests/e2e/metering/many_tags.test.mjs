// A job that tags each of its calls differently takes no other caller's cost centre off the statement.
import assert from "node:assert/strict";
import { served, tokensOf } from "../support/cluster_money.mjs";
import { until } from "../support/harness.mjs";
import { get, withClock } from "../support/money_clock.mjs";

const EXTRA = `  - { name: job, secret: job-key, team: search }
  - { name: app, secret: app-key, team: payments }
  - { name: front, secret: front-key }
teams: [{ id: search, tags: { centre: "1" } }, { id: payments, tags: { centre: "2" } }]\n`;
const JOB_CALLS = 600,
  TAGS_A_CALL = 15;
const tagged = (tags) => ({ headers: { "x-gateway-tags": tags } });

const tests = {
  "centres that first call after the job keep their rows": ({ build }) =>
    withClock(build, 1, EXTRA, Date.parse("2031-12-15T12:00Z"), async ([node]) => {
      const tokensByCentre = async () => {
        const text = await (await get(node, "statement?month=2031-12&by=tag&tag=centre&format=jsonl")).text();
        return text.match(/.+/g)?.map((line) => tokensOf(JSON.parse(line).spend_usd)) ?? [];
      };
      const expectRows = async (...expected) => {
        const sum = (list) => list.reduce((a, b) => a + b, 0);
        await until(async () => sum(await tokensByCentre()) === sum(expected), "all calls are counted");
        assert.deepEqual(await tokensByCentre(), expected);
      };

      for (let i = 0; i < JOB_CALLS; i++)
        await served(node, "job-key", 1, tagged(Array.from({ length: TAGS_A_CALL }, (_, k) => `t${k}=${i}`).join()));
      await expectRows(JOB_CALLS);
      await served(node, "app-key", 20);
      for (const centre of [3, 4]) await served(node, "front-key", 10 * centre, tagged(`centre=${centre}`));
      await expectRows(JOB_CALLS, 20, 30, 40);
    }),
};

export const suites = [{ name: "many tags", open: (build) => ({ build, close() {} }), tests }];
