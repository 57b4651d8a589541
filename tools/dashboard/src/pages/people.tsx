// The list of people and end users, with each one's budget and spend.
import { RangePicker, Search, useSearch } from "../components/filters";
import { Card, Loaded, Page } from "../components/layout";
import { PeopleTable } from "../components/people";
import { useRefusals } from "../lib/refusals";
import { boundTo, soleTeam, useTenants } from "../lib/tenants";

export function People() {
  const [tenants, refusals, search] = [useTenants(), useRefusals(), useSearch()];
  const team = soleTeam(tenants);
  const about =
    boundTo() === "team"
      ? "Those who are refused come first. Spend is what they spent in your teams, in the chosen range."
      : "Those nearest to their limit come first. Used is of the budget's window, and Spend of the chosen range.";
  return (
    <Page title="People" about="Those who sign in, and the end users of applications." actions={<RangePicker />}>
      <Card title="Budgets and spend" about={about} actions={<Search />}>
        <Loaded from={tenants.teams}>
          {() => (
            <PeopleTable
              subject={{ workspace: team?.workspace, team: team?.id }}
              tenants={tenants}
              refusals={refusals}
              {...search}
            />
          )}
        </Loaded>
      </Card>
    </Page>
  );
}
