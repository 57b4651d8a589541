// Records what the tests of this folder hold today's build to: a release's stores, backups and cluster, its answers about them, and its surface.
// Run it only to record more. The secrets in the recordings open nothing but these stores.
//
// usage: tools/tests/node tools/tests/e2e/release/record.mjs RELEASE CHECKOUT stores|backups|cluster|surface|settings
// CHECKOUT holds that release after `make`: 0.1.0 is commit 4465722 (schema 9), 0.1.1 is f2725b7e (schema 10), 0.2.0 is 5ba87eb5 (schema 11),
// 0.3.0 is 94c635e4 (schema 12), 0.4.0 is f8b0e975, 0.5.0 is 64aa82a1, 0.6.0 is 3789d595 (all three schema 13),
// and 0.7.0 is 03c2eab8 (schema 14).
// Release 0.1.0 had no backups and no clusters. Only the latest release's surface and settings are kept.
// The backups are of the store every-row, so record them after it.
//
// In recorder/, each function whose name begins with "write" returns the questions that show what it wrote.
import fs from "node:fs";
import { output, part } from "./recorder/arguments.mjs";
import { recordCluster } from "./recorder/cluster.mjs";
import { recordBackups, recordStores } from "./recorder/store.mjs";
import { recordSettings, recordSurface } from "./recorder/surface.mjs";

fs.mkdirSync(output, { recursive: true });
await {
  stores: recordStores,
  backups: recordBackups,
  cluster: recordCluster,
  surface: recordSurface,
  settings: recordSettings,
}[part]();
