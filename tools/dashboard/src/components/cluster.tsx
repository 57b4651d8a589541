// What a page has to say in a cluster, where its own answer does not tell.
import { useGet } from "../lib/hooks";
import { Failure, Notice } from "./layout";

interface Status {
  enabled: boolean;
  node: string;
  shared_config?: boolean;
  members: { node: string; state: string; lost?: boolean }[];
}

/** `what` is the subject of a sentence, with its verb. */
export function OneNode({ what }: { what: string }) {
  const { data, error } = useGet<Status>("/admin/cluster");
  if (!data?.enabled) return <Failure error={error} />;
  return (
    <Notice>
      {what} the node {data.node} alone.
    </Notice>
  );
}

/** Which nodes a change of the configuration reaches. */
export function ChangeReach() {
  const { data, error } = useGet<Status>("/admin/cluster");
  if (!data?.enabled) return <Failure error={error} />;
  return (
    <Notice>
      {data.shared_config
        ? "The nodes share their configuration. A change here reaches all of them, except in a node's own sections, such as listen and log."
        : `Each node has its own file, unless cluster.shared_config is on. A change here reaches the node ${data.node} alone.`}
    </Notice>
  );
}

/** For sums of what each member reported last. */
export function SilentMembers({ what = "spend" }: { what?: string }) {
  const { data, error } = useGet<Status>("/admin/cluster");
  const silent = data?.members.filter(({ state, lost }) => state === "suspect" || (state === "dead" && !lost));
  if (!silent?.length) return <Failure error={error} />;
  return (
    <Notice tone="warn">
      These nodes do not answer, so their latest {what} may be missing: {silent.map(({ node }) => node).join(", ")}.
    </Notice>
  );
}
