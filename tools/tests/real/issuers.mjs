// The issuers at which one developer signs in with Chromium: the real Keycloak, and the demo's.
import { ROOT } from "../e2e/docs/pages.mjs";
import { freePort, start } from "../e2e/support/harness.mjs";
import { REALM, enter, makeRealm, managerOf, startKeycloak, takeSteps } from "./keycloak.mjs";

const LOGIN = "newcomer";
export const ADDRESS = `${LOGIN}@example.com`;

// Each gives its URL, the group of a team, a way through its form, and a way to put the person into other teams.
export const ISSUERS = {
  async Keycloak(world) {
    const keycloak = await startKeycloak(world.build, world.folder),
      manage = managerOf(keycloak.base);
    world.closers.push(keycloak);
    await makeRealm(manage, { [LOGIN]: ["/web"], colleague: ["/mobile"] });
    await takeSteps(manage, `${world.base}/ui/`);
    async function move(...teams) {
      const [user] = await manage("GET", `/${REALM}/users?username=${LOGIN}`);
      for (const { id, name } of await manage("GET", `/${REALM}/groups`))
        await manage(teams.includes(name) ? "PUT" : "DELETE", `/${REALM}/users/${user.id}/groups/${id}`);
    }
    return {
      url: `${keycloak.base}/realms/${REALM}`,
      groupOf: (team) => `/${team}`,
      enter: (tab) => enter(tab, LOGIN),
      move,
    };
  },

  async demo(world) {
    const port = await freePort(),
      { child } = await start(`${ROOT}/tools/dist/demo/issuer.py`, [String(port)], { ready: /listening/ });
    let groups = ["web"];
    world.closers.push({ close: () => child.kill() });
    async function fillIn(tab) {
      // Its form offers no member of two teams.
      if (groups.length > 1)
        await tab.field("Group").evaluate((select, text) => select.add(new globalThis.Option(text)), `${groups}`);
      await tab.fill({ Address: ADDRESS, Group: [`${groups}`] });
      await tab.page.screenshot({ path: `${world.build}/screenshots/morning-demo-issuer.png` });
      await tab.click("Sign in");
    }
    return {
      url: `http://127.0.0.1:${port}`,
      groupOf: (team) => team,
      enter: fillIn,
      move: (...teams) => (groups = teams),
    };
  },
};
