// The dashboard in Chromium, against a gateway with a week of traffic. Screenshots go to BUILD/screenshots.
import { access } from "./access.mjs";
import { browserSuite } from "./browser.mjs";
import { budgets } from "./budgets.mjs";
import { changes } from "./changes.mjs";
import { details } from "./details.mjs";
import { editing } from "./editing.mjs";
import { figures } from "./figures.mjs";
import { holderSuite } from "./holder.mjs";
import { reading } from "./reading.mjs";
import { runs } from "./runs.mjs";
import { projects } from "./projects.mjs";
import { situations } from "./situations.mjs";
import { openWeek } from "../support/week.mjs";

const AGENT =
  "  - { id: south/agent, provider: south, upstream_model: mock-tool, quality: 0.1, price: { input: 2, output: 8 } }\n";
const ALLOW = "private_networks: { allow: [127.0.0.1] }\n";
const open = (build) => openWeek(build, { edit: (yaml) => yaml.replace("workspaces:\n", `${AGENT}${ALLOW}$&`) });

export const suites = Object.entries({
  figures,
  reading,
  changes,
  editing,
  details,
  access,
  situations,
  runs,
  projects,
  budgets,
})
  .map(([name, tests]) => browserSuite(name, open, tests))
  .concat(holderSuite);
