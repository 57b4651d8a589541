// What a receipt has only in the message of its 402. Who was refused, and by which window, is in its fields.
import { NUSD_PER_CENT, type Nusd, parseUsd } from "./money";

export interface Quoted {
  tag?: string;
  match: string | null; // of a bound by model
  needed?: Nusd; // the most that the request could have cost
  limit?: Nusd;
}

/** Each pattern also takes the words of release 0.3.0, which its receipts keep. */
export function quotedIn(message: string): Quoted {
  const found = (pattern: RegExp) => pattern.exec(message)?.[1];
  return {
    tag:
      found(/^(?:Tag|The \w+ budget of the tag) (.*?) (?:has used|for the models|has no room)/) ??
      found(/ one request of tag (.*?) may cost/),
    match: found(/ for the models (.*?)(?:, and this request| has no room)/) ?? null,
    needed: parseUsd(found(/(?:needs|may cost) up to ([\d.]+) USD/) ?? ""),
    limit: parseUsd(found(/(?: budget| USD:) of ([\d.]+) USD/) ?? ""),
  };
}

/** Whether an amount is above one that a message has quoted, which from a cent on is rounded to cents. */
export const exceeds = (amount: Nusd, quoted = amount) =>
  amount > quoted + (quoted < NUSD_PER_CENT ? 0n : NUSD_PER_CENT - 1n);
