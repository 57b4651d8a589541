// The breaches that are known. A search fails on any other, and on one of these that it no longer finds.
//
// A row says `what` happens, and names the work that will `mend` it. It covers the breaches of its `law` whose text matches
// `text`, if each pattern of `with` matches something that they need. A history goes on without what the first pattern matches.
export const KNOWN = [];
