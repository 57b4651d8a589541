# What several sections share. notation.h explains the schemas, and document.c the operations.
Common:
  schemas:
    Error: { error: ErrorDetail }
    MessagesError: { type: =error, error: ErrorDetail, request_id?: string }
    ErrorDetail:
      type: string
      message: string -- What to do next.
      code: ErrorCode | string | null -- The gateway's code, or the provider's own.
      param: string | null -- The field at fault.
      kind?: string -- Which limit, budget, schema or guardrail.
      scope?: string -- Whose limit or budget, as in receipts.
      scope_name?: string -- The name of its owner, or else the id.
      resets_at?: time -- When the budget's window ends.
      retry_after_seconds?: integer
      request_id?: string
      upstream?: any -- The last provider's own error.
      $others: any -- The provider's own members, where it speaks the client's dialect.
    Paging:
      limit?: { $is: integer, minimum: 1 }
      cursor?: string -- The next_cursor of the page before.
    Page: { next_cursor: string | null -- Null on the last page. }
    OfNode:
      node?: string -- In a cluster, asks this member alone.
    Gathered:
      unanswered?: { $is: [string], description: "In a cluster: the present or former members whose part is missing." }
    Expired:
      expired_requests?: { $is: integer, description: "Up to this many requests are missing, since their receipts have expired." }
    SourceHeaders:
      X-Gateway-Source: =clickhouse | =nodes -- Who answered. It is sent only where a receipt sink has `queries`.
    Replicated:
      unconfirmed?: { $is: [string], description: "After a change in a cluster: the members that may not have it yet." }
      unmatched_models?: { $is: [string], description: "After a change of a key, a team or a workspace: the entries of its lists and model budgets that match no model." }
