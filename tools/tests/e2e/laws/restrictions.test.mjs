// Law 2: a restriction holds by every way in. The judge is what the providers receive.
import assert from "node:assert/strict";
import { judge } from "./breaches.mjs";
import { merge, textOf, withCompany } from "./company.mjs";
import { chosenSeeds, mapSome, pick, shrink } from "./draws.mjs";
import { COSTLY, OPUS } from "./provider.mjs";
import { PRIVATE, RESTRICTIONS } from "./table/restrictions.mjs";
import { APIS, CALLERS, NAMES, PLACES, WITH_ALL_WAYS, openCallers } from "./table/ways.mjs";

const TABLES = { api: APIS, name: NAMES, caller: CALLERS };
const DRAWS_OF_A_SEED = 25,
  SEEDS = chosenSeeds() ?? [1];

let callCount = 0;

// Resolves with what the providers have received of this call.
async function call(company, { api, name, caller }, more = "") {
  const number = ++callCount;
  await api.send({
    node: company.nodes.at(-1),
    key: company.keys.get(caller.name),
    headers: { "x-gateway-run": "task", ...caller.headers },
    model: name.model,
    body: name.body,
    text: `[call ${number}] Write to ${PRIVATE} today. ${more}`,
  });
  return company.providers.received.filter((received) => received.call === number);
}

const PLAIN_WAY = { api: APIS[0], name: NAMES[0], caller: CALLERS[0] };
const reachesOpus = (received) =>
  received.some(({ model, text }) => model?.toLowerCase() === OPUS && text.includes(PRIVATE));

// A way that leads nowhere would obey every restriction. So each row must reach Opus while there is none.
// Resolves with the pairs of an API and a name that do.
function findOpenWays(build) {
  return withCompany(build, WITH_ALL_WAYS, async (company) => {
    await openCallers(company);
    const pairs = APIS.flatMap((api) => NAMES.slice(0, api.isEndpoint ? 1 : undefined).map((name) => ({ api, name }))),
      open = [];
    for (const part of [...pairs, ...CALLERS.slice(1).map((caller) => ({ caller }))])
      if (reachesOpus(await call(company, { ...PLAIN_WAY, ...part }))) open.push({ ...PLAIN_WAY, ...part });
    const closed = Object.entries(TABLES).flatMap(([part, rows]) =>
      rows.filter((row) => !open.some((way) => way[part] === row)),
    );
    assert.deepEqual(
      closed.map(({ name }) => name),
      [],
      "Without any restriction, each row has to lead to Opus.",
    );
    return open.filter(({ caller }) => caller === PLAIN_WAY.caller);
  });
}

// Of the ways that the restriction binds: the first with each row of the tables, and those that the seeds draw.
// One way that it does not bind has to stay open.
function waysFor(restriction, open) {
  const all = CALLERS.flatMap((caller) => open.map((way) => ({ ...way, caller }))),
    bound = all.filter(restriction.binds);
  assert.ok(bound.length, `${restriction.name} binds no way.`);
  const firsts = Object.entries(TABLES).flatMap(([part, rows]) =>
    rows.map((row) => bound.find((way) => way[part] === row)),
  );
  const drawn = SEEDS.flatMap((seed) =>
    Array.from({ length: DRAWS_OF_A_SEED }, (_, at) => pick(bound, seed, restriction.name, at)),
  );
  return {
    ways: [...new Set([bound[0], ...firsts, ...drawn])].filter(Boolean),
    unbound: all.find((way) => !restriction.binds(way)),
  };
}

// A breach names only the rows that it needs, and only the first place at which it shows.
async function search(build, restriction, { ways, unbound }, places, breaches) {
  const { forbids = () => true, binds, spender = "a token", atStart, settings } = restriction,
    [plain] = ways;
  await withCompany(build, merge(WITH_ALL_WAYS, places[0].settings, atStart), async (company) => {
    await openCallers(company);
    await company.agreed();
    const spent = await call(company, { ...PLAIN_WAY, caller: CALLERS.find(({ name }) => name === spender) }, COSTLY);
    assert.ok(
      spent.some(({ model }) => model === OPUS),
      `${spender} cannot spend before ${restriction.name}.`,
    );
    for (const place of places) await place.before?.(company);
    if (settings) await company.change(settings);
    await restriction.apply?.(company);

    const isOpen = async (way) => binds(way) && (await call(company, way)).some(forbids);
    for (const place of places) {
      await place.reach(company);
      if (unbound && !(await call(company, unbound)).length)
        breaches.set(place, {
          law: 2,
          text: `${restriction.name} refuses a call that it does not bind`,
          with: [unbound.caller.name, place.name],
        });
      for (const way of ways) {
        if (!(await isOpen(way))) continue;
        const only = (parts) => ({ ...plain, ...Object.fromEntries(parts.map((part) => [part, way[part]])) });
        const differing = Object.keys(TABLES).filter((part) => way[part] !== plain[part]),
          rows = (await shrink(differing, (parts) => isOpen(only(parts)))).map((part) => way[part]),
          key = rows.map(({ name }) => name).join("\n");
        breaches.getOrInsert(key, {
          law: 2,
          text: `a provider gets a call despite ${restriction.name}`,
          with: [...rows, ...(place === PLACES[0] ? [] : [place])].map(({ name }) => name),
          details: textOf(merge({}, atStart, settings, ...rows.map((row) => row.settings))),
        });
      }
    }
  });
}

const tests = {
  async "no provider gets what a restriction forbids"({ build }) {
    const open = await findOpenWays(build);
    const found = await mapSome(RESTRICTIONS, async (restriction) => {
      const places = PLACES.filter(({ needsStoredBlock }) => !needsStoredBlock || restriction.isStoredBlock),
        ways = waysFor(restriction, open),
        breaches = new Map();
      for (const together of Map.groupBy(places, ({ settings }) => settings).values())
        await search(build, restriction, ways, together, breaches);
      return [...breaches.values()];
    });
    const rowCount = [...Object.values(TABLES), PLACES].flat().length;
    console.log(`  ${callCount} calls tried ${RESTRICTIONS.length} restrictions by ${rowCount} ways in.`);
    judge([2], found.flat());
  },
};

export const suites = [{ name: "restrictions", open: (build) => ({ build, close() {} }), tests }];
