// Commands and filters take yesterday, a day and a month in one way.
import assert from "node:assert/strict";
import { run } from "../support/harness.mjs";
import { accessTo } from "../support/verify.mjs";
import { startOn, watchedSuite } from "../support/watched.mjs";
import { ownClock } from "../../faults/host.mjs";

const DAYS = ["2031-01-31", "2031-02-01", "2031-02-27", "2031-02-28", "2031-03-01"]; // the last is today
// Each range has the calls and the changes of so many of those days.
const RANGES = [
  ["yesterday", "yesterday", 1],
  ["yesterday", "today", 2],
  ["2031-02", "2031-02", 3],
  ["2031-01", "2031-02", 4],
  ["2031-02-01", "yesterday", 3],
];
const DATES = [
  ["2031-02-27", "2031-02-27", 1],
  ["20310201", "20310228", 3],
];

const tests = {
  async "each counts the same days"(world) {
    for (const day of DAYS) {
      await startOn(world, day, world.settings());
      await world.receipt(await world.call("ok", {}, { "x-gateway-run": day }));
      await world.ask("POST", "/admin/teams", { id: day });
    }
    const clock = ownClock();
    world.closers.push(clock);
    clock.set(Math.round((Date.parse(`${DAYS.at(-1)}T13:00:00Z`) - Date.now()) / 1000));
    const command = (...words) => run(`${world.build}/tollgate`, words, { ...accessTo(world), ...clock.env });
    for (const [since, until, count] of [...RANGES, ...DATES])
      for (const [words, row] of [
        [["receipts"], /req_/g],
        [["audit"], /team\.create/g],
        [["spend", "--by", "day"], /^2031-/gm],
        [["runs"], /^\W*2031-/gm],
      ]) {
        const { stdout, stderr } = await command(...words, "--since", since, "--until", until);
        assert.equal(stdout.match(row)?.length, count, `${words} ${since} ${until}\n${stdout}${stderr}`);
      }
    for (const [since, until, count] of RANGES)
      for (const route of ["receipts?", "audit?action=team.create&", "spend?by=day&", "spend/breakdown?by=day&"])
        assert.equal(
          (await world.get(`/admin/${route}since=${since}&until=${until}`)).data.length,
          count,
          route + since,
        );
    assert.equal((await world.get("/admin/receipts?since=2031-02-01&until=2031-03-01")).data.length, 3);

    const { stdout } = await command("keys", "create", "--name", "k", "--expires", "2031-04", "--json");
    assert.match(JSON.parse(stdout).expires_at, /^2031-05-01T00:00:00/);
    const wrong = await command("spend", "--since", "tuesday");
    assert.deepEqual([wrong.code, /expected yesterday, 2026-01-31, 2026-01,/.test(wrong.stderr)], [2, true]);
  },
};

export const suites = [watchedSuite("times", tests)];
