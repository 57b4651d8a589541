// Whatever starts an agent or an engine imports this: outside the namespace of `run` they could call their makers' servers.
import assert from "node:assert/strict";
import os from "node:os";

assert.deepEqual(Object.keys(os.networkInterfaces()), ["lo"], "start these tests with tools/tests/real/run");
