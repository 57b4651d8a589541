// The newest release's store opens whole, and its surface stays. This part of the promise is cheap enough for every run.
import { LATEST } from "./recordings.mjs";
import { storeSuites, surfaceSuite } from "./suites.mjs";

export const suites = [...storeSuites(LATEST), surfaceSuite(LATEST)];
