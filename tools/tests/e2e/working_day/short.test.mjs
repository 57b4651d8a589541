// A working day that is short enough for CI: the rare sessions of draw.mjs, beside ten drawn ones.
import { suitesOf } from "./day.mjs";

export const suites = suitesOf("a short day", { people: 19, minutes: 11 });
