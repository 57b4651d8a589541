// The alert rules and the Grafana dashboard of tools/dist/monitoring, and a gateway whose /metrics has every family that they use.
import fs from "node:fs";
import path from "node:path";
import { issue } from "./certificates.mjs";
import { eventually, freePort } from "./harness.mjs";

export const MONITORING = path.join(import.meta.dirname, "../../../dist/monitoring");
const dashboard = JSON.parse(fs.readFileSync(`${MONITORING}/dashboard.json`, "utf8"));
const captures = (text, pattern) => [...text.matchAll(pattern)].map(([, first]) => first);

// Each of these has its query in `expr`, and in `shown` the labels that it prints.
export const ALERTS = fs
  .readFileSync(`${MONITORING}/alerts.yaml`, "utf8")
  .split("- alert: ")
  .slice(1)
  .map((rule) => ({
    name: rule.match(/\w+/)[0],
    expr: rule.match(/expr:([^]*?)\n +(for|labels):/)[1],
    shown: captures(rule, /\$labels\.(\w+)/g),
  }));
export const PANELS = dashboard.panels.flatMap(({ title, targets }) =>
  targets.map(({ expr, legendFormat }) => ({ name: title, expr, shown: captures(legendFormat, /\{\{(\w+)\}\}/g) })),
);
export const VARIABLES = dashboard.templating.list
  .filter(({ type }) => type === "query")
  .map(({ name, query }) => ({ name, expr: query, shown: captures(query, /, (\w+)\)$/g) }));

// `world` is that of a watchedSuite.
export async function fullPage(world) {
  issue(world.folder, "server");
  const secure = `{ address: "127.0.0.1:${await freePort()}", tls: { cert: ${world.folder}/server.pem, key: ${world.folder}/server.key } }`;
  const features = `workspaces: [{ id: default, budget: { monthly_usd: 100 } }]
receipt_sinks: { far: { url: "http://127.0.0.1:${await freePort()}/" } }
cluster: { enabled: true, bind: "127.0.0.1:${await freePort()}", keys: ["${Buffer.alloc(32, 7).toString("base64")}"] }`;
  const renewing =
    "providers:\n  - { name: filed, kind: openai_compatible, base_url: 'http://127.0.0.1:1/v1', credentials: [{ api_key_file: /nonexistent }] }\n";
  await world.start(
    world.settings(features).replace("listen: [", `listen: [${secure}, `).replace("providers:\n", renewing),
  );
  await eventually(() => world.metric('tollgate_cluster_members{state="alive"}'), "the cluster's metrics");
  for (const model of ["ok", "down"]) await world.logged((await world.call(model, { stream: true })).id);
  return (await world.ask("GET", "/metrics")).text;
}
