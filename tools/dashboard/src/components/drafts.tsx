// What a form says of its draft: that it is an earlier one, and where somebody else has changed the same field.
import type { Conflict, Draft } from "../lib/drafts";
import { mergedText } from "../lib/fields";
import { Notice } from "./layout";

const QUOTED_CHARACTERS_MAX = 300;

function Question({ of, draft }: { of: Conflict; draft: Draft }) {
  const { field, began, mine, theirs } = of;
  const isQuoted = field.kind !== "rows" && theirs.length <= QUOTED_CHARACTERS_MAX;
  const answers = { "Keep both": mergedText(field, began, mine, theirs), "Keep mine": mine, "Take theirs": theirs };
  return (
    <Notice tone="warn">
      <p>
        Somebody else has changed <b>{field.label}</b> too.{" "}
        {isQuoted && (theirs ? ["It is now ", <q class="typed">{theirs}</q>] : "It is now empty.")}
      </p>
      <div class="row">
        {Object.entries(answers).map(
          ([label, text]) =>
            text !== undefined && (
              <button type="button" onClick={() => draft.settle(of, text)}>
                {label}
              </button>
            ),
        )}
      </div>
    </Notice>
  );
}

export const Conflicts = ({ draft }: { draft: Draft }) => (
  <>
    {draft.conflicts.map((each) => (
      <Question key={each.field.path} of={each} draft={draft} />
    ))}
  </>
);

export const Resumed = ({ draft }: { draft: Draft }) =>
  draft.isResumed ? (
    <Notice>
      This form has what you typed earlier.{" "}
      <button type="button" onClick={draft.discard}>
        Discard
      </button>
    </Notice>
  ) : null;
