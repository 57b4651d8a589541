// Joins two people's changes of one list, such as the lines of a text.

const isSame = (a: string[], b: string[]) => a.length === b.length && a.every((item, at) => item === b[at]);

/** Where both changed the same place, their items come before mine. What either has removed stays away. */
export function merged(base: string[], mine: string[], theirs: string[]): string[] {
  if (isSame(mine, base) || isSame(mine, theirs)) return theirs;
  if (isSame(theirs, base)) return mine;
  const lists = [base, mine, theirs];
  const each = (part: (list: string[]) => string[]) => merged(part(base), part(mine), part(theirs));
  const isOnceInAll = (item: string) =>
    lists.every((list) => list.includes(item) && list.indexOf(item) === list.lastIndexOf(item));
  // An item near the middle keeps the recursion shallow.
  const anchor = base.slice(base.length >> 1).find(isOnceInAll) ?? base.findLast(isOnceInAll);
  if (anchor !== undefined) {
    const before = each((list) => list.slice(0, list.indexOf(anchor)));
    return [...before, anchor, ...each((list) => list.slice(list.indexOf(anchor) + 1))];
  }
  const shareItem = (at: number) => lists.every((list) => list.length && list.at(at) === base.at(at));
  if (shareItem(0)) return [...base.slice(0, 1), ...each((list) => list.slice(1))];
  if (shareItem(-1)) return [...each((list) => list.slice(0, -1)), ...base.slice(-1)];
  // One has changed these items, and the other has added some beside them, or has changed their neighbours.
  for (const [longer, other] of base.length
    ? ([
        [mine, theirs],
        [theirs, mine],
      ] as const)
    : []) {
    if (isSame(longer.slice(0, base.length), base)) return [...other, ...longer.slice(base.length)];
    if (isSame(longer.slice(-base.length), base)) return [...longer.slice(0, -base.length), ...other];
  }
  if (base.length > 1 && lists.every((list) => list.length === base.length))
    return base.flatMap((_, at) => each((list) => list.slice(at, at + 1)));
  return [
    ...theirs.filter((item) => mine.includes(item) || !base.includes(item)),
    ...mine.filter((item) => !base.includes(item)),
  ];
}
