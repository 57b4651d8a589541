// The page of one person or end user: their spend, budget and own keys.
import { Page } from "../components/layout";
import { Edit, Missing } from "../components/objects";
import { KeysOfPerson } from "../components/people";
import { LastRefusal } from "../components/refusal";
import { CoveringBudgets, SettingsCard, SpentByKey, Usage, useBreakdown, useNewest } from "../components/usage";
import { type Budget, covering, useBudgets, windowAt } from "../lib/budgets";
import { DAY_MS, day } from "../lib/format";
import { getPath } from "../lib/json";
import { type Nusd, sumUsd } from "../lib/money";
import { param } from "../lib/router";
import { END_USER_FIELDS } from "../lib/tenant_fields";
import { type Tenants, type Workspace, boundTo, isDeclared, mayChange, titleOf, useTenants } from "../lib/tenants";

const LONGEST_WINDOW_MS = 33 * DAY_MS;

/** The gateway lists no end user's budget, so receipts tell what is spent. A team's admin has only a part of those. */
function useOwnBudgets(workspace: Workspace, user: string, name: string) {
  const time_zone = (getPath(workspace, "users.budget.time_zone") as string | null) ?? "UTC";
  const since = day(Date.now() - LONGEST_WINDOW_MS);
  const days = useBreakdown({
    workspace: workspace.id,
    user,
    by: "day",
    since,
    time_zone: time_zone === "UTC" ? null : time_zone,
  });
  const rows = (["daily", "weekly", "monthly"] as const).flatMap((window): Budget[] => {
    const limit_usd = getPath(workspace, `users.budget.${window}_usd`) as Nusd | null;
    if (limit_usd === null || !days.data || boundTo() === "team") return [];
    const { firstDay, ...span } = windowAt(window, time_zone, Date.now());
    const spent_usd = sumUsd(days.data.data.flatMap((row) => ((row.name ?? "") >= firstDay ? row.spend_usd : [])));
    const owner = { scope: "user", id: user, name, workspace: workspace.id, match: null };
    return [{ ...owner, ...span, time_zone, window, limit_usd, spent_usd, reserved_usd: 0n, unaccounted_usd: 0n }];
  });
  return { ...days, rows };
}

function Details({ workspace, user, tenants }: { workspace: Workspace; user: string; tenants: Tenants }) {
  const subject = { workspace: workspace.id, user };
  const newest = useNewest(subject);
  const name = newest.receipt?.user_name ?? user;
  const [own, shared] = [useOwnBudgets(workspace, user, name), useBudgets()];
  const latest = { workspace: workspace.id, team: newest.receipt?.team, key: newest.receipt?.key_id ?? undefined };
  return (
    <Page title={name} about={`A person in the workspace ${titleOf(workspace)}`}>
      <LastRefusal of={newest.receipt} />
      <Usage subject={subject} newest={newest}>
        <CoveringBudgets
          from={{ ...shared, loading: shared.loading || own.loading, error: shared.error ?? own.error }}
          rows={[...own.rows, ...covering(shared.rows, latest)]}
          tenants={tenants}
          note="The key and the team are those of the last request."
        />
      </Usage>
      <div class="columns">
        <SpentByKey subject={subject} />
        <KeysOfPerson workspace={workspace.id} user={user} />
      </div>
      <SettingsCard
        about="The workspace has the same settings for each of its people."
        first={{ "Id in receipts": user }}
        fields={END_USER_FIELDS}
        object={workspace}
        actions={
          mayChange("workspace") &&
          !isDeclared(workspace) && (
            <Edit
              kind="workspace"
              title={`End users of ${titleOf(workspace)}`}
              object={workspace}
              fields={END_USER_FIELDS}
            />
          )
        }
      />
    </Page>
  );
}

export function PersonPage() {
  const tenants = useTenants();
  const [workspace, user] = [tenants.workspace(param("workspace") || "default"), param("user")];
  if (!workspace || !user) return <Missing kind="person" from={tenants.workspaces} />;
  return <Details key={`${workspace.id} ${user}`} workspace={workspace} user={user} tenants={tenants} />;
}
