import { change } from "../lib/api";
import type { Nusd } from "../lib/money";
import { FormOpener } from "./actions";
import { Money } from "./values";

/** Frees the unaccounted money of the budget or balance that `row` names. */
export function Release({ of, amount, row }: { of: string; amount: Nusd; row: object }) {
  return (
    <FormOpener
      label="Release"
      title={`Release the unaccounted money of ${of}?`}
      submit="Release"
      danger
      onSubmit={() => change("Released", "POST", "/admin/budgets/release", row)}
    >
      <Money of={amount} /> is blocked for calls that were cut off, and can then be spent again. The provider may have
      billed a part of it.
    </FormOpener>
  );
}
