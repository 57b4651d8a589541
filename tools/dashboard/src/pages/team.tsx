// The page of one team: its spend, budgets, keys and people.
import { KeysTable, NewKey } from "../components/keys";
import { Card, Page } from "../components/layout";
import { Missing, editActions } from "../components/objects";
import { PeopleTable } from "../components/people";
import { CoveringBudgets, SettingsCard, Usage, useNewest } from "../components/usage";
import { covering, useBudgets } from "../lib/budgets";
import { useList } from "../lib/hooks";
import type { Key } from "../lib/objects";
import { useRefusals } from "../lib/refusals";
import { param, withQuery } from "../lib/router";
import { DISPLAY_NAME, useKeyForm, useTeamFields } from "../lib/tenant_fields";
import { type Team, type Tenants, titleOf, useTenants } from "../lib/tenants";

function Details({ team, tenants }: { team: Team; tenants: Tenants }) {
  const subject = { workspace: team.workspace, team: team.id };
  const [form, fields] = [useKeyForm(tenants), useTeamFields()];
  const keys = useList<Key>(withQuery("/admin/keys", subject));
  const [budgets, refusals, newest] = [useBudgets(), useRefusals(subject), useNewest(subject)];
  return (
    <Page
      title={titleOf(team)}
      about={`A team in the workspace ${tenants.workspaceName(team.workspace)}`}
      actions={
        <>
          {editActions("team", team, [DISPLAY_NAME, ...fields])}
          <NewKey tenants={tenants} form={form} team={team.id} />
        </>
      }
    >
      <Usage subject={subject} newest={newest}>
        <CoveringBudgets
          from={budgets}
          rows={covering(budgets.rows, subject)}
          tenants={tenants}
          refusals={refusals.rows}
        />
        <Card title="Keys">
          <KeysTable list={keys} tenants={tenants} form={form} refusals={refusals} empty="This team has no key yet." />
        </Card>
      </Usage>
      <Card title="People">
        <div class="short">
          <PeopleTable subject={subject} tenants={tenants} refusals={refusals} />
        </div>
      </Card>
      <SettingsCard first={{ Id: team.id }} fields={fields} object={team} />
    </Page>
  );
}

export function TeamPage() {
  const tenants = useTenants();
  const team = tenants.team(param("id"));
  // An id may have belonged to a team of another workspace before.
  if (!team || (param("workspace") || team.workspace) !== team.workspace)
    return <Missing kind="team" from={tenants.teams} />;
  return <Details key={team.id} team={team} tenants={tenants} />;
}
