// A caller's own accounts at MCP servers.
import { ask, refresh, toast } from "../lib/api";
import { type List, useGet } from "../lib/hooks";
import { clientKey, stored } from "../lib/session";
import { Action } from "./actions";
import { Card } from "./layout";
import { Table, actionsColumn, textColumn } from "./table";
import { Badge } from "./values";

interface Account {
  project: string;
  server: string;
  connected: boolean;
}

// A virtual key is kept only in memory, except while its holder is away at an issuer.
const keyWhileAway = stored<string>("connecting");
function comeBack() {
  clientKey.value ||= keyWhileAway.value ?? "";
  keyWhileAway.value = undefined;
}
comeBack();
addEventListener("pageshow", comeBack);

const pathOf = ({ project, server }: Account) => `/v1/me/accounts/${project}/${server}`;

/** `bearer` is undefined for a person, whose token is the session's secret. */
export function Accounts({ bearer }: { bearer: string | undefined }) {
  const accounts = useGet<List<Account>>("/v1/me/accounts", 0, bearer).data?.data;

  async function connect(account: Account) {
    const { authorize_url } = await ask<{ authorize_url: string }>("POST", pathOf(account), { key: bearer });
    keyWhileAway.value = bearer;
    location.assign(authorize_url);
  }

  async function disconnect(account: Account) {
    await ask("DELETE", pathOf(account), { key: bearer });
    toast.value = `Disconnected ${account.server}`;
    refresh();
  }

  if (!accounts?.length) return null;
  const whose = bearer ? "Everybody who has this key acts" : "Your agents act";
  return (
    <Card title="Your accounts" about={`${whose} at an MCP server with the account that you connect.`}>
      <Table<Account>
        label="Your accounts"
        rows={accounts}
        rowKey={pathOf}
        empty="No server takes an account of yours."
        columns={[
          textColumn("Server", ({ server }) => server),
          textColumn("Project", ({ project }) => project),
          {
            title: "Status",
            cell: ({ connected }) => (connected ? <Badge tone="good">Connected</Badge> : <Badge>Not connected</Badge>),
          },
          actionsColumn((account) => (
            <>
              <Action
                label={account.connected ? "Connect again" : "Connect"}
                primary={!account.connected}
                run={() => connect(account)}
              />
              {account.connected && <Action label="Disconnect" run={() => disconnect(account)} />}
            </>
          )),
        ]}
      />
    </Card>
  );
}
