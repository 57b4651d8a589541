// The owner's way out when the gateway refuses a URL for its private address.
import { useConfig } from "../lib/config";
import { FormOpener } from "./actions";

export const isPrivateAddress = (message?: string | null) => message?.includes("address is private") ?? false;

/** A page cannot look a name up, so only an address in the URL itself is suggested. */
function addressIn(url: string): string {
  const host = URL.canParse(url) ? new URL(url).hostname : "";
  return /^\[(.*)\]$/.exec(host)?.[1] ?? /^[\d.]+$/.exec(host)?.[0] ?? "";
}

export function AllowNetwork({ url }: { url: string }) {
  const { editable, save, file } = useConfig();
  if (file.loading && !file.data) return <span aria-busy />;
  if (!editable) return <small>An owner can add it to private_networks.allow in the configuration.</small>;
  return (
    <FormOpener
      label="Allow the address"
      fields={[{ path: "network", label: "Address or range", required: true, placeholder: "10.20.0.0/16" }]}
      object={{ network: addressIn(url) }}
      submit="Allow"
      onSubmit={({ network }) =>
        save(`Allowed ${String(network)}`, [{ op: "add", path: ["private_networks", "allow"], value: network }])
      }
    >
      Whoever may add a server, a route, a webhook or a hook can then make the gateway call every port at this address.
    </FormOpener>
  );
}
