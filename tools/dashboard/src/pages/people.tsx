// The list of people and end users, with what each has spent.
import { RangePicker, Search, searchFinds } from "../components/filters";
import { Card, Page } from "../components/layout";
import { PeopleTable } from "../components/people";
import { useTenants } from "../lib/tenants";

export function People() {
  return (
    <Page title="People" about="Those who sign in, and the end users of applications." actions={<RangePicker />}>
      <Card
        title="By spend"
        about="A share is of all spend, also of the requests that name nobody."
        actions={<Search />}
      >
        <PeopleTable subject={{}} tenants={useTenants()} filter={searchFinds} />
      </Card>
    </Page>
  );
}
