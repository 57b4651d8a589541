// The gateway of week.mjs with a month of receipts, and with none. Its teams have display names.
import { openWeek } from "../support/week.mjs";

export const TITLES = { search: "Search and ranking", support: "Customer care", research: "Research lab" };
const edit = (yaml) =>
  Object.entries(TITLES).reduce((text, [id, title]) => text.replace(`{ id: ${id}`, `$&, display_name: ${title}`), yaml);

export const openMonth = (build) => openWeek(build, { days: 32, receipts: 4000, edit });
export const openBrief = (build) =>
  openWeek(build, {
    days: 32,
    receipts: 1000,
    edit: (yaml) => yaml.replace("  - id: default\n", "$&    retention: { receipts_days: 3 }\n"),
  });
export const openUnused = (build) => openWeek(build, { receipts: 0, edit });
