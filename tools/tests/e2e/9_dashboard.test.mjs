// The dashboard in Chromium, against a gateway with a week of traffic. Screenshots go to BUILD/screenshots.
import { access } from "./dashboard/access.mjs";
import { browserSuite } from "./dashboard/browser.mjs";
import { changes } from "./dashboard/changes.mjs";
import { details } from "./dashboard/details.mjs";
import { figures } from "./dashboard/figures.mjs";
import { situations } from "./dashboard/situations.mjs";
import { openWeek } from "./week.mjs";

const AGENT = "  - { id: south/agent, provider: south, upstream_model: mock-tool, quality: 0.1, price: { input: 2, output: 8 } }\n";
const open = (build) => openWeek(build, { edit: (yaml) => yaml.replace("workspaces:\n", `${AGENT}$&`) });

export const suites = Object.entries({ figures, changes, details, access, situations }).map(([name, tests]) => browserSuite(name, open, tests));
