// What depends on one provider, and the safe actions on a provider: testing it, and pausing it.
import { Action, FormOpener } from "../components/actions";
import { Items } from "../components/affected";
import { Card } from "../components/layout";
import { Badge, Named } from "../components/values";
import { ask, change, toast } from "../lib/api";
import { duration } from "../lib/format";
import { useGet, useList } from "../lib/hooks";
import { type Deployment, type Model, chatModelIds } from "../lib/objects";
import { providerOf } from "../lib/outages";
import type { Served } from "./model_forms";

const NAMES_SHOWN = 12;

interface TestResult {
  ok: boolean;
  status: number | null;
  latency_ms: number;
  error: { message: string | null } | null;
}

export async function runTest(provider: string, path: string, body?: object) {
  const result = await ask<TestResult>("POST", path, { body });
  if (!result.ok) throw new Error(result.error?.message ?? `${provider} answered ${result.status}.`);
  toast.value = `${provider} answered in ${duration(result.latency_ms)}`;
}

/** It sends a short chat to the provider's cheapest chat model. */
export function TestProvider({ of: { name, models: served }, models }: { of: Served; models: Model[] }) {
  const cheapest = chatModelIds(models.toSorted((a, b) => (a.price?.output ?? 1e9) - (b.price?.output ?? 1e9)));
  const [first] = cheapest.flatMap((id) => served.find((each) => each.id === id) ?? []);
  if (!first) return null;
  const body = { provider: name, upstream_model: first.upstream_model };
  return <Action label="Test" run={() => runTest(name, "/admin/models/test", body)} />;
}

interface Exposed {
  id: string;
  providers: string[]; // that can serve it or one of its fallbacks now
}

const isHealthy = ({ state, trouble }: Deployment) => state === "in_use" && !trouble;

/** The models that at most one provider can serve now, the unserved first. A wildcard's count once they are used. */
export function useExposedModels(deployments: Deployment[]) {
  const models = useList<Model>("/admin/models");
  const routing = useGet<{ fallback_enabled: boolean; fallback_chain: string[] | null }>("/admin/routing");
  const ids = new Map(models.rows.flatMap(({ id, aliases }) => aliases.map((alias) => [alias, id])));
  const byModel = Map.groupBy(
    deployments.flatMap((each) => each.models.map((id) => ({ id, each }))),
    ({ id }) => id,
  );
  const deploymentsOf = (name: string) => byModel.get(ids.get(name) ?? name)?.map(({ each }) => each) ?? [];
  const exposed = models.rows
    .filter(({ id, from_wildcard }) => !from_wildcard || deploymentsOf(id).some((each) => each.attempts))
    .map(({ id, fallback }): Exposed => {
      const { fallback_enabled, fallback_chain } = routing.data ?? {};
      const all = [id, ...(fallback_enabled ? [...fallback, ...(fallback_chain ?? [])] : [])].flatMap(deploymentsOf);
      return { id, providers: [...new Set(all.filter(isHealthy).map(providerOf))] };
    })
    .filter(({ providers }) => providers.length < 2)
    .sort((a, b) => a.providers.length - b.providers.length);
  return {
    models: models.rows,
    exposed,
    loading: models.loading || routing.loading,
    error: models.error ?? routing.error,
  };
}

export function ExposedModels({ rows }: { rows: Exposed[] }) {
  const item = ([only, models]: [string | undefined, Exposed[]]) => {
    const names = models
      .slice(0, NAMES_SHOWN)
      .map(({ id }) => id)
      .join(", ");
    return (
      <li>
        <Named name={names} detail={models.length > NAMES_SHOWN && `and ${models.length - NAMES_SHOWN} more`} />
        <Badge tone={only ? "warn" : "bad"}>{only ? `Only at ${only}` : "No healthy provider"}</Badge>
      </li>
    );
  };
  return (
    <Card
      title="Models without a healthy fallback"
      about="If its provider fails, no other provider serves such a model."
    >
      {rows.length ? (
        <ul class="troubles">{[...Map.groupBy(rows, ({ providers }) => providers[0])].map(item)}</ul>
      ) : (
        <p class="muted">Each model has a healthy fallback at another provider.</p>
      )}
    </Card>
  );
}

export function PauseProvider(props: { name: string; deployments: Deployment[]; exposed: Exposed[] }) {
  const { name, deployments, exposed } = props;
  const stranded = exposed.flatMap(({ id, providers }) => (providers.includes(name) ? id : []));
  const post = (verb: string, done: string) => () =>
    change(`${done} ${name}`, "POST", `/admin/deployments/${verb}`, { deployment: name });
  if (!deployments.length) return null;
  if (deployments.some((each) => each.provider_disabled))
    return (
      <FormOpener label="Resume" title={`Resume ${name}?`} submit="Resume" onSubmit={post("enable", "Resumed")}>
        It gets calls again. A deployment that was disabled by itself stays so.
      </FormOpener>
    );
  return (
    <FormOpener label="Pause" title={`Pause ${name}?`} submit="Pause" onSubmit={post("disable", "Paused")}>
      It gets no new calls until you resume it. Calls in flight go on.{" "}
      {stranded.length > 0 && <b>Nothing else serves these models:</b>}
      <Items of={stranded} />
    </FormOpener>
  );
}
